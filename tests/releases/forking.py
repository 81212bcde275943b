"""Runs `splitbrain` commands as forks of one process, which has imported the package once.

Most questions to a release's samples take less time than starting Python does. A fork shares no state with
the next command, and has its own folder, variables, streams and exit code.
"""

import json
import os
import subprocess
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def forking():
    """Yield a function like `subprocess.run`, for the arguments of `splitbrain`."""
    # With this hash seed, no command has to start itself again.
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, __file__], env=environment, text=True, **pipes) as server:

        def run(words, cwd, env):
            with tempfile.TemporaryDirectory() as folder:
                streams = [f"{folder}/out", f"{folder}/err"]
                order = [words, str(cwd), {**env, "PYTHONHASHSEED": "0"}, streams]
                server.stdin.write(f"{json.dumps(order)}\n")
                server.stdin.flush()
                code = int(server.stdout.readline())
                return subprocess.CompletedProcess(words, code, *(Path(each).read_text() for each in streams))

        yield run


def become(words, cwd, env, streams):
    """Make this process look as if a shell had started the command."""
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(env)
    for descriptor, path in enumerate([os.devnull, *streams]):
        os.dup2(os.open(path, os.O_RDWR | os.O_CREAT), descriptor)
    sys.argv[1:] = words
    sys.orig_argv[1:] = ["-m", "splitbrain", *words]


def serve():
    import click

    from splitbrain.cli import command
    from splitbrain.main import main

    for name in command.list_commands(context := click.Context(command)):
        command.get_command(context, name)
    for line in sys.stdin:
        if (child := os.fork()) == 0:
            become(*json.loads(line))
            sys.exit(main())
        os.write(1, b"%d\n" % os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))


if __name__ == "__main__":
    sys.path.pop(0)  # an example must not find the modules of this folder
    serve()
