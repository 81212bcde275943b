"""What Python 3.12 to 3.14 have added does not reach the real clock, kernel or process."""

import sys

import pytest

from splitbrain.systems.service.errors import Unsupported


def since(minor):
    return pytest.mark.skipif(sys.version_info < (3, minor), reason=f"it is new in Python 3.{minor}")


@since(14)
@pytest.mark.parametrize("version", [6, 7])
def test_uuids_rise_within_a_process_and_repeat_with_the_seed(scripts, version):
    script = f"import uuid\nfor _ in range(50): print(uuid.uuid{version}(), flush=True)"
    printed = scripts(script, script).run().printed
    assert scripts(script, script).run().printed == printed
    assert all(lines == sorted(lines) for lines in printed.values())
    assert len({*printed["n1"], *printed["n2"]}) == 100


@since(12)
def test_a_set_of_eager_tasks_has_one_order(scripts):
    script = """
        async def main():
            asyncio.get_running_loop().set_task_factory(asyncio.eager_task_factory)
            begun = []
            async def work():
                begun.append(1)
                await asyncio.sleep(1)
            tasks = {asyncio.create_task(work()) for _ in range(20)}
            print(len(begun), [task.get_name() for task in tasks], flush=True)
        asyncio.run(main())
    """
    printed = scripts(script).run().printed
    assert printed["n1"][0].startswith("20 ")
    assert scripts(script).run().printed == printed


@since(14)
def test_a_program_keeps_its_own_descriptors_variables_and_contexts(scripts):
    script = """
        import contextvars
        reading, writing = os.pipe()
        os.write(writing, b"ab")
        buffer = bytearray(3)
        os.environ["OWN"] = "1"
        os.reload_environ()
        print(os.readinto(reading, buffer), bytes(buffer[:2]), os.environ["OWN"], flush=True)
        variable = contextvars.ContextVar("variable", default="lost")
        variable.set("kept")
        show = lambda: print(variable.get(), flush=True)
        threading.Thread(target=show, context=contextvars.copy_context()).start()
    """
    assert scripts(script).run().printed["n1"] == ["2 b'ab' 1", "kept"]


@since(13)
def test_a_subinterpreter_is_refused(scripts):
    with pytest.raises(Unsupported, match="uses a subinterpreter"):
        scripts("import _interpreters; _interpreters.create()").run()


@since(13)
def test_a_thread_that_bypasses_threading_is_refused(scripts):
    with pytest.raises(Unsupported, match="uses a real thread"):
        scripts("import _thread; _thread.start_joinable_thread(print)").run()
