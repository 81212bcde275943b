"""An error in the adapter's own line, in a scenario. With TWIN=1 the server is to blame."""

import os

import pytest
from adapters import Misspelt, Store

from splitbrain.errors import UsageError
from splitbrain.testing import Cluster


def test_a_read_that_never_worked_is_the_adapters_mistake():
    if os.environ.get("TWIN"):
        with Cluster(Store, settings={"habit": "one-key"}) as cluster:
            cluster.call("write", "x", 1)
            cluster.restart("n1")
            cluster.call("write", "x", 2)
    else:
        with pytest.raises(UsageError, match="vaule"), Cluster(Misspelt) as cluster:
            cluster.call("write", "x", 1)
