"""What the desks of these tests share."""

import pytest

from tests.end_to_end.desk import Desk


@pytest.fixture(scope="session", autouse=True)
def _compiled(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Desk, "compiled", tmp_path_factory.mktemp("compiled"))
        yield
