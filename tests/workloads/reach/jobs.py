"""Batch jobs, background jobs and requests."""

from collections import Counter

from .stores import A_MOMENT, AbortedError, Store, under


@under("jobs")
class Batch(Store):
    checked_properties = ("jobs",)

    def lines(self, given):
        return given

    def word_count(self, _key, lines):
        return [*map(list, Counter(" ".join(self.lines(lines)).split()).items())]

    def sort(self, _key, lines):
        return sorted(self.lines(lines))

    def join(self, _key, lines):
        rows = [line.split() for line in self.lines(lines)]
        pairs = ((left, right) for left in rows for right in rows if left[0] == "left" != right[0])
        return [[left[1], left[2], right[2]] for left, right in pairs if left[1] == right[1]]


@under("jobs", has="a long input")
class ReadsOneBlock(Batch):
    def lines(self, given):
        return given[:32]


@under("jobs", has="an empty input")
class InventsALine(Batch):
    def lines(self, given):
        return given or ["left ant 0"]


@under("jobs", has="a wrong count")
class CountsOncePerLine(Batch):
    def word_count(self, key, lines):
        return super().word_count(key, [" ".join(dict.fromkeys(line.split())) for line in lines])


@under("jobs", has="a wrong order")
class SortsByFirstWord(Batch):
    def sort(self, _key, lines):
        return sorted(lines, key=lambda line: line.split()[0])


@under("jobs", has="a wrong join")
class JoinsOnePartner(Batch):
    def join(self, key, lines):
        return list({(row[0], row[1]): row for row in super().join(key, lines)}.values())


@under("background-jobs")
class Workers(Store):
    checked_properties = ("jobs-end", "jobs-run-once", "jobs-exclusive")

    def submit(self, _key, job):
        self.timer("due", job, delay=A_MOMENT)
        return job

    def when_due(self, job):
        self.note("job-start", job=job, lock=self.lock_of(job))
        self.timer("done", job, delay=A_MOMENT)

    def lock_of(self, job):
        return int(job[4:]) % 100 if job.startswith("job-") else None

    def when_done(self, job):
        self.note("job-end", job=job)


@under("background-jobs", has="lost jobs")
class LosesOne(Workers):
    def submit(self, key, job):
        return job if job == "job-100" else super().submit(key, job)


@under("background-jobs", has="repeated jobs")
class RunsOneAgain(Workers):
    def when_done(self, job):
        super().when_done(job)
        if job == "job-100" and not self.data:
            self.data["repeated"] = True
            self.when_due(job)


@under("background-jobs", has="refused jobs that run")
class RunsWhatItRefused(Workers):
    def submit(self, key, job):
        super().submit(key, job)
        if job == "job-100":
            raise AbortedError
        return job


@under("background-jobs", has="overlapping jobs")
class IgnoresItsLock(Workers):
    def lock_of(self, job):
        return "one for all"


@under("background-jobs", has="workers that stay idle", checked_properties=("workers-recover",))
class SecondWorkerRetires(Workers):
    nodes = 2

    def submit(self, key, job):
        self.data[job] = None
        if self.name == "n2" and len(self.data) > 100:
            self.send("n1", "run", job=job)
            return job
        return super().submit(key, job)

    def on_run(self, _src, job):
        self.when_due(job)


@under("requests")
class Executor(Store):
    checked_properties = ("exactly-once",)

    def times(self, key):
        return 1

    def request(self, key, _):
        for _ in range(self.times(key)):
            self.data[key] = self.data.get(key, 0) + 1
            self.note("executed", key=key, number=self.data[key])


@under("requests", has="lost requests")
class SkipsOne(Executor):
    def times(self, key):
        return int(key != "g100")


@under("requests", has="repeated requests")
class RepeatsOne(Executor):
    def times(self, key):
        return 1 + (key == "g100")
