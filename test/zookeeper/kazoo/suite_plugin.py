"""A plugin for pytest. It points kazoo's harness at our servers, and writes one line of JSON for each test."""
import json
import os
import socket
import sys
from dataclasses import asdict, dataclass
from typing import Any, Generator

import pytest
from kazoo.testing import harness

from remote_cluster import CONTROL_PORT, HOST, RemoteCluster, server_ports


@dataclass
class Result:
    """The fields are described in results.ts."""

    name: str = ""
    outcome: str = "passed"
    reason: str = ""
    usesServer: bool = False


current = Result()


def watch_sockets(event: str, args: tuple[Any, ...]) -> None:
    """Notes whether the test connects to a server, and keeps it away from all other addresses.

    Two tests expect that an address does not answer. They get their error here, whatever else runs on this machine.
    """
    if event == "socket.getaddrinfo" and args[0] != HOST:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
    if event != "socket.connect" or args[1] == (HOST, CONTROL_PORT):
        return
    if args[1] not in [(HOST, port) for port in server_ports]:
        raise ConnectionRefusedError(f"{args[1]} is not a server of this test")
    current.usesServer = True


def pytest_configure() -> None:
    harness.ZookeeperCluster = RemoteCluster
    sys.addaudithook(watch_sockets)


def pytest_runtest_logstart(nodeid: str) -> None:
    global current
    file, _, test = nodeid.partition("::")
    current = Result(name=f"{os.path.basename(file)}::{test}")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    call: pytest.CallInfo[None],
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Runs for the set-up, the test and the tear-down. The first failure decides."""
    report = yield
    if not report.passed and current.outcome != "failed":
        current.outcome = report.outcome
        error = call.excinfo.exconly() if call.excinfo else str(report.longrepr)
        current.reason = error.strip().partition("\n")[0]
    return report


def pytest_runtest_logfinish() -> None:
    with open(os.environ["KAZOO_RESULTS"], "a", encoding="utf-8") as file:
        file.write(json.dumps(asdict(current)) + "\n")
