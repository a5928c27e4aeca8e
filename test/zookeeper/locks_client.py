"""Takes and releases kazoo's Lock again and again, and prints its history as lines of JSON (locks-history.ts).

The arguments are the addresses of the servers and the session timeout in milliseconds. After the input line "keep",
the client does not release the lock until it reads "go". It ends when its input ends.
"""
import json
import sys
import threading
import time
from typing import Any

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.retry import KazooRetry

LOCK_PATH = "/locks/contended"
HOLD_SECONDS = 0.01

output = threading.Lock()
may_release = threading.Event()
is_over = threading.Event()


def record(kind: str, **fields: Any) -> None:
    with output:
        print(json.dumps({"kind": kind, "atMs": time.monotonic() * 1000, **fields}), flush=True)


def record_state(state: str) -> None:
    if state != KazooState.CONNECTED:
        record(state.lower())


def record_session(client: KazooClient) -> None:
    # kazoo shows the id only while it is connected.
    while (session := client.client_id) is None:
        time.sleep(HOLD_SECONDS)
    record("session", id=hex(session[0]))


def read_commands() -> None:
    for line in sys.stdin:
        if line.strip() == "keep":
            may_release.clear()
        else:
            may_release.set()
    is_over.set()
    may_release.set()


def hold_once(client: KazooClient) -> None:
    """The recorded time lies within the time in which the lock is held: after `acquire`, and before `release`."""
    lock = client.Lock(LOCK_PATH)
    if not lock.acquire():
        raise RuntimeError("kazoo has stopped waiting for the lock")
    record("acquired")
    node = f"{LOCK_PATH}/{lock.node}"
    if (stat := client.retry(client.exists, node)) is not None:
        record("token", czxid=str(stat.czxid))
    time.sleep(HOLD_SECONDS)
    if not may_release.is_set():
        record("keeping")
        may_release.wait()
    if stat is None or client.retry(client.exists, node) is None:
        record("vanished")
    record("released")
    lock.release()


def main(hosts: str, timeout_ms: str) -> None:
    client = KazooClient(
        hosts,
        timeout=int(timeout_ms) / 1000,
        randomize_hosts=False,
        connection_retry=KazooRetry(max_tries=-1, max_delay=0.5),
        command_retry=KazooRetry(max_tries=-1, max_delay=0.5),
    )
    client.add_listener(record_state)
    client.start(timeout=120)
    record_session(client)
    may_release.set()
    threading.Thread(target=read_commands, daemon=True).start()
    while not is_over.is_set():
        hold_once(client)
    record_session(client)
    # kazoo also reports the state LOST when the client closes its session.
    client.remove_listener(record_state)
    client.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
