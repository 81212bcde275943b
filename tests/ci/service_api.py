"""The parts of GitHub's and GitLab's APIs that `splitbrain runs restore` asks, served on loopback."""

import json
import re
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

TOKEN = "token-of-the-test"


def answer(path, query, jobs):
    """Return the document at a path. `jobs` has the event of each earlier job, and its zip file or None."""
    wanted = query.get("event") or query.get("source")
    listed = [{"id": number} for number, (event, _) in enumerate(jobs) if event == wanted][::-1]
    match path.strip("/").split("/")[-3:]:
        case ["actions", "runs", _]:
            return {"workflow_id": 7, "head_branch": "main", "event": "schedule"}
        case ["workflows", "7", "runs"]:
            return {"workflow_runs": listed}
        case ["runs", number, "artifacts"]:
            return {"artifacts": [{"id": int(number), "expired": jobs[int(number)][1] is None}]}
        case ["pipelines", number, "jobs"]:
            kept = {"artifacts_file": {"size": 1}} if jobs[int(number)][1] else {}
            return [{"id": 99, "name": "build"}, {"id": int(number), "name": "night", **kept}]
    return listed


@contextmanager
def serving(provider, jobs):
    """Yield the variables with which a job reaches the API."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            parts = urlsplit(self.path)
            has_token = TOKEN in str(self.headers)
            is_storage = parts.path.startswith("/storage/")
            download = re.search(r"/artifacts/(\d+)/zip$|/jobs/(\d+)/artifacts$", parts.path)
            if has_token == is_storage:  # the token must not follow a redirect
                self.send_error(401)
                return
            self.send_response(302 if download else 200)
            if download:
                self.send_header("Location", f"/storage/{download[1] or download[2]}")
            self.end_headers()
            if is_storage:
                self.wfile.write(jobs[int(parts.path.rpartition("/")[2])][1].read_bytes())
            elif not download:
                self.wfile.write(json.dumps(answer(parts.path, dict(parse_qsl(parts.query)), jobs)).encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        address = f"http://127.0.0.1:{server.server_port}"
        of_github = {"GITHUB_API_URL": address, "GITHUB_REPOSITORY": "me/db", "GITHUB_RUN_ID": "1000"}
        of_gitlab = {"CI_API_V4_URL": address, "CI_PROJECT_ID": "1", "CI_COMMIT_REF_NAME": "main"}
        of_gitlab |= {"CI_JOB_NAME": "night", "SPLITBRAIN_GITLAB_TOKEN": TOKEN}
        try:
            yield {"no_proxy": "127.0.0.1", **(of_github if provider == "github" else of_gitlab)}
        finally:
            server.shutdown()
