"""The tests that recur in Jepsen's suites, each as a plain statement of what its suite's checker accepts."""

from datetime import datetime
from itertools import combinations, count, permutations

from tests.checkers.oracles.clients import end, play

MODELS = (
    *("g2", "sequential-writes", "dirty-reads", "comments", "strong-read"),
    *("monotonic-rows", "monotonic-keys", "monotonic-reads"),
)


def draw(model, random):
    numbers = count(1)
    held = []
    counts = {"0": 0, "1": 0}
    is_stamped = random.random() < 0.5

    as_date = random.random() < 0.5

    def stamp(seconds):
        """Neither form sorts as text: digits are not padded, and a whole second has no fraction."""
        seconds = round(seconds * 2) / 2
        date = f"2026-01-01T00:{int(seconds // 60):02}:{int(seconds % 60):02}{'.5' * bool(seconds % 1)}Z"
        return date if as_date else f"{seconds:g}"

    def request(_client):
        if model == "g2":
            return {"f": "insert", "value": random.choice([[next(numbers), None], [None, next(numbers)]])}
        if random.random() < 0.5:
            f = "read-at" if model == "monotonic-reads" and is_stamped and random.random() < 0.4 else "read"
            return {
                "f": f,
                "value": random.randint(1, 3) if model in ("sequential-writes", "strong-read") else None,
            }
        if model.startswith("monotonic"):
            key = random.choice("01") if model == "monotonic-keys" else None
            return {"f": "add" if model == "monotonic-rows" else "inc", "value": key}
        return {"f": "write", "value": next(numbers)}

    def serve(_process, call, seconds):
        f, value = call["f"], call["value"]
        if (f == "insert" and held and random.random() < 0.8) or (
            model == "strong-read" and f == "read" and value not in held
        ):
            raise LookupError
        if "read" not in f:
            held.append({"val": len(held), "sts": seconds} if f == "add" else value)
            counts[value if f == "inc" and value else "0"] += 1
        if model == "monotonic-reads":
            return [stamp(seconds), len(held)] if is_stamped else len(held) if f == "read" else None
        if model == "monotonic-keys":
            return dict(counts) if f == "read" else {value: counts[value]}
        if f != "read" or model == "strong-read":
            return held[-1] if f == "add" else value
        parts = [value, ["b", "a"] if value in held else [None, random.choice([None, "a"])]]
        return {"sequential-writes": parts, "dirty-reads": (held[-1:] or [-1]) * 2}.get(model, list(held))

    def lie(call, result):  # noqa: PLR0911  one for each model
        if model == "monotonic-keys":
            return {
                key: None
                if call["f"] == "read" and random.random() < 0.2
                else each + random.choice([-1, 0, 1])
                for key, each in result.items()
            }
        if model == "monotonic-reads" and result is not None:
            return (
                random.choice([[result[0], result[1] - 2], [stamp(0), result[1]]])
                if is_stamped
                else result - 2
            )
        if call["f"] != "read" or model == "strong-read":
            return result
        if model == "sequential-writes":
            return [result[0], [random.choice([None, part]) for part in "ba"]]
        if model == "dirty-reads":
            return [result[0], random.randint(1, 4)]
        if model == "monotonic-rows" and result and random.random() < 0.4:
            last = result[-1]
            return random.choice(
                [[*result[:-1], {**last, "sts": 0}], [*result, {**last, "val": last["val"] + 20}]]
            )
        return random.choice([result[1:], result[::-1], result + result[-1:]])

    operations = (
        random.randrange(2, 4) if model == "g2" else random.randrange(4, 7 if "keys" in model else 12)
    )
    lines = play(random, request, serve, operations=operations, clients=2, lie=lie)
    if model == "strong-read":
        for process in (98, 99):
            last = {
                "process": process,
                "f": "strong-read",
                "value": [each for each in held if random.random() < 0.95],
            }
            lines += [{**last, "type": "invoke", "value": None}, {**last, "type": "ok"}]
    return lines


def allows(model, history):
    history = history.as_written()
    ok = [each for each in history if each.status == "ok"]
    reads = [each for each in ok if each.f == "read"]
    changes = [each for each in ok if "read" not in each.f]
    writes = {each.value: each for each in history if each.f == "write"}
    if model == "monotonic-rows" and _has_revived_row(history, reads, changes):
        return False
    return globals()[model.replace("-", "_")](ok, reads, changes, writes)


def _has_revived_row(history, reads, adds):
    known = {add.result["val"] for add in adds}
    if known:
        for read in reads:
            unknown = [
                each
                for each in history
                if (each.f, each.status) == ("add", "info") and each.invoke < end(read)
            ]
            if len({row["val"] for row in read.result if row["val"] > min(known)} - known) > len(unknown):
                return True
    return False


def g2(ok, *_):
    return len(ok) <= 1


def sequential_writes(_ok, reads, *_):
    return not any(
        later and not earlier for read in reads for later, earlier in combinations(read.result[1], 2)
    )


def dirty_reads(_ok, reads, _changes, writes):
    return not any(writes[each].status == "fail" for read in reads for each in read.result if each in writes)


def comments(_ok, reads, changes, writes):
    return all(
        writes[seen].status != "fail"
        and writes[seen].invoke < end(read)
        and all(each.value in read.result for each in changes if end(each) < writes[seen].invoke)
        for read in reads
        for seen in read.result
    )


def strong_read(ok, reads, changes, _writes):
    first, *others = [set(each.result) for each in ok if each.f == "strong-read"]
    return all(each == first for each in others) and all(each.value in first for each in (*reads, *changes))


def monotonic_rows(_ok, reads, changes, _writes):
    if any(a["sts"] > b["sts"] for read in reads for a, b in combinations(read.result, 2)):
        return False
    values = {read.invoke: [row["val"] for row in read.result] for read in reads}
    return all(
        own == sorted(set(own)) and all(add.result["val"] in own for add in changes if end(add) < began)
        for began, own in values.items()
    )


def monotonic_keys(ok, *_):
    def may_precede(first, second):
        before, after = (
            {key: -9 if n is None else n for key, n in each.result.items()} for each in (first, second)
        )
        rises = all(each <= after.get(key, each) for key, each in before.items())
        return rises and first.invoke < end(second)

    return any(all(may_precede(*pair) for pair in combinations(order, 2)) for order in permutations(ok))


def monotonic_reads(ok, *_):
    def timed(result):
        if not isinstance(result, list):
            return 0, result
        return datetime.fromisoformat(result[0]).timestamp() if "T" in result[0] else float(
            result[0]
        ), result[1]

    seen = [(each, *timed(each.result)) for each in ok]
    for (a, a_time, a_count), (b, b_time, b_count) in permutations(
        [each for each in seen if each[2] is not None], 2
    ):
        in_session = a.process == b.process and a.invoke < b.invoke and "read-at" not in (a.f, b.f)
        in_time = a_time < b_time and "read" not in (a.f, b.f)
        if ((in_session or in_time) and a_count > b_count) or (in_session and a_time > b_time):
            return False
    return True
