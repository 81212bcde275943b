"""An adapter gets the bank that its methods fit."""

import pytest

from splitbrain.plugins import registry
from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.servers import ServerNode, Servers
from splitbrain.servers.sessions import Caller, Session
from splitbrain.systems.errors import was_decided


class Accounts(Servers):
    nodes = 1
    port = 7000
    workloads = ("bank",)

    def start(self, node):
        return ["true"]

    def connect(self, node, timeout):
        return {}

    def transfer(self, db, key, move):
        return db.get((key, move["from"]), 0) >= move["amount"]


class AllAtOnce(Accounts):
    def read(self, db, key, accounts):
        return dict.fromkeys(accounts, 7)


class OneByOne(Accounts):
    def balance(self, db, key, account):
        return db.get((key, account))

    def read(self, db, key):
        """That of a register."""


class Opened(OneByOne):
    def open_account(self, db, key, account, balance):
        db[key, account] = balance


def prepared(system, workload):
    with registry.lending({("systems", "store"): system}):
        return prepare(RunOptions("store", on="local", workload=workload, faults=(), seed=1))


@pytest.mark.parametrize(
    ("system", "asked", "workload", "supported"),
    [
        (AllAtOnce, None, "bank", []),
        (AllAtOnce, "plain-bank", "plain-bank", []),
        (OneByOne, None, "plain-bank", []),
        (OneByOne, "bank", "plain-bank", []),
        (Opened, None, "plain-bank", ["open-account"]),
    ],
)
def test_the_methods_choose_the_bank(system, asked, workload, supported):
    run = prepared(system, asked)
    assert run.spec.workload == workload
    assert run.resolved.workload_for(run.spec).supported == supported


def session_of(system):
    adapter = system()
    adapter.workload = system.workloads[0]
    node = ServerNode("n1", "server", 1, "127.0.0.1", 7000, "data", "home")
    return Session(adapter, node, Caller(1.0), model="plain-bank")


def test_an_account_is_opened_and_read_and_an_overdraft_is_a_refusal():
    session = session_of(Opened)
    assert session.perform("read", "g0", ["a0"]).value == {"a0": 0}
    assert session.perform("open-account", "g0", ["a0", 100]).type == "ok"
    assert session.perform("final-read", "g0", ["a0"]).value == {"a0": 100}
    assert session.perform("transfer", "g0", {"from": "a0", "to": "a1", "amount": 100}).type == "ok"
    refused = session.perform("transfer", "g0", {"from": "a0", "to": "a1", "amount": 101})
    assert refused.type == "fail"
    assert was_decided(refused.error)


def test_the_read_of_all_accounts_also_serves_for_one():
    assert session_of(AllAtOnce).perform("final-read", "g0", ["a2"]).value == {"a2": 7}
