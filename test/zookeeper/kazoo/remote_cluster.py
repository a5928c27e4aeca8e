"""Replaces the class with which kazoo's harness starts ZooKeeper. The servers are run by control.ts."""
import http.client
import json
import os
from typing import Any, Iterator, Optional, Sequence

HOST = "127.0.0.1"
CONTROL_PORT = int(os.environ["KAZOO_CONTROL_PORT"])
# The client ports of the servers that run now.
server_ports: set[int] = set()


def command(name: str, **fields: Any) -> Any:
    connection = http.client.HTTPConnection(HOST, CONTROL_PORT)
    try:
        connection.request("POST", "/", json.dumps({"name": name, **fields}).encode())
        response = connection.getresponse()
        body = response.read().decode()
    finally:
        connection.close()
    if response.status != 200:
        raise RuntimeError(body)
    return json.loads(body)


class RemoteServer:
    """Takes the place of kazoo.testing.common.ManagedZooKeeper."""

    def __init__(self, member: dict[str, int]) -> None:
        self.id = member["id"]
        self.client_port = member["port"]
        # If the server has no port for TLS, the test of TLS tries the plain port and fails.
        self.secure_client_port = member.get("securePort", self.client_port)
        self.address = f"{HOST}:{self.client_port}"
        self.secure_address = f"{HOST}:{self.secure_client_port}"

    @property
    def running(self) -> bool:
        return bool(command("isRunning", id=self.id))

    def run(self) -> None:
        command("start", id=self.id)

    def stop(self) -> None:
        command("stop", id=self.id)


class RemoteCluster:
    """Takes the place of kazoo.testing.common.ZookeeperCluster.

    The harness creates a new one whenever a test needs other settings. This ends the servers of the previous one.
    """

    def __init__(
        self,
        configuration_entries: Sequence[str],
        java_system_properties: Sequence[str],
        jaas_config: Optional[str],
        **_: Any,
    ) -> None:
        wishes = {"settings": configuration_entries, "javaFlags": java_system_properties, "jaas": jaas_config}
        self._servers = [RemoteServer(member) for member in command("create", wishes=wishes)]
        server_ports.clear()
        for server in self:
            server_ports.update((server.client_port, server.secure_client_port))

    def __getitem__(self, index: int) -> RemoteServer:
        return self._servers[index]

    def __iter__(self) -> Iterator[RemoteServer]:
        return iter(self._servers)

    def start(self) -> None:
        for server in self:
            server.run()

    def terminate(self) -> None:
        """Keeps the servers. The harness calls this after each class of tests, and a new start would take seconds.

        The tests do not need an empty tree, because each of them works below a node of its own.
        """

    def get_logs(self) -> list[str]:
        return [command("log", id=server.id) for server in self]

    def get_ssl_client_configuration(self) -> dict[str, bytes]:
        return {name: pem.encode() for name, pem in command("certificates").items()}
