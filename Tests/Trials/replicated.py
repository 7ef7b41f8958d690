# SPDX-License-Identifier: Apache-2.0
"""Sentinel groups and clusters on hosts that are network namespaces."""

import os
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path

from namespaces import shell, wait_until

SERVER = os.environ.get("REDLOCK_TEST_SERVER", "redis-server")


def address(host):
    return f"10.9.0.{host}"


def read_reply(stream):
    line = stream.readline().decode().rstrip("\r\n")
    if line.startswith("*"):
        return [read_reply(stream) for _ in range(int(line[1:]))]
    if line.startswith("$"):
        return "" if line == "$-1" else stream.read(int(line[1:]) + 2)[:-2].decode()
    return line[1:]


def send(host, command):
    """Uses the Unix socket, which no partition affects."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(5)
            connection.connect(f"{host}/socket")
            connection.sendall(f"{command}\r\n".encode())
            return read_reply(connection.makefile("rb"))
    except OSError:
        return ""


def info(host):
    lines = send(host, "INFO replication").splitlines()
    return dict(line.split(":", 1) for line in lines if ":" in line)


class Group:
    """A primary and its replicas, on the hosts from 1; the hosts 4 to 6 monitor it."""

    MONITORS = (4, 5, 6)

    def __init__(self, replicas):
        self.SERVERS = tuple(range(1, replicas + 2))
        self.processes, self.options = {}, {}
        shell(
            "mount -t tmpfs run /run && ip link set lo up && ip link add switch type bridge"
            " && ip link set switch address 02:00:00:00:00:01 up"
            f" && ip address add {address(100)}/24 dev switch"
        )
        for host in self.SERVERS + self.MONITORS:
            shell(
                f"ip netns add h{host} && ip link add port{host} type veth peer name eth0 netns h{host}"
                f" && ip link set port{host} master switch up && ip -n h{host} link set lo up"
                f" && ip -n h{host} address add {address(host)}/24 dev eth0 && ip -n h{host} link set eth0 up"
            )

    def create(self, host, settings, *options):
        shutil.rmtree(str(host), ignore_errors=True)
        Path(str(host)).mkdir()
        Path(f"{host}/conf").write_text(
            f"dir {Path.cwd()}/{host}\nlogfile log\nunixsocket socket\nprotected-mode no\n{settings}\n"
        )
        self.options[host] = options
        self.start(host)

    def start(self, host):
        command = f"ip netns exec h{host} {SERVER} {Path.cwd()}/{host}/conf".split()
        self.processes[host] = subprocess.Popen([*command, *self.options[host]])
        wait_until(lambda: send(host, "PING") == "PONG")

    def kill(self, host):
        self.processes[host].kill()
        self.processes[host].wait()

    def connect(self, host, is_connected):
        shell(
            f"ip link set port{host} {'master switch' if is_connected else 'nomaster'}"
        )

    def freeze(self, host, is_frozen):
        self.processes[host].send_signal(
            signal.SIGSTOP if is_frozen else signal.SIGCONT
        )

    def create_servers(self):
        for host in self.SERVERS:
            source = f"replicaof {address(1)} 6379" if host > 1 else ""
            self.create(
                host,
                f'save ""\nrepl-diskless-sync-delay 0\nrepl-ping-replica-period 1\n{source}',
            )
        wait_until(self.primary)

    def primary(self, among=None):
        """The server that all the others follow, if there is one."""
        among = among or self.SERVERS
        states = {host: info(host) for host in among}
        primaries = [host for host in among if states[host].get("role") == "master"]
        histories = {state.get("master_replid") for state in states.values()}
        links = [state.get("master_link_status") for state in states.values()]
        is_settled = len(histories) == 1 and links.count("up") == len(among) - 1
        return primaries[0] if len(primaries) == 1 and is_settled else None


class OneAddress(Group):
    """A provider moves the address, and open connections stay with the old primary."""

    def __init__(self, replicas):
        super().__init__(replicas)
        self.create_servers()
        self.lead_to(1)
        self.url = f"redis+unix://{Path.cwd()}/endpoint#node"

    def lead_to(self, host):
        shell(f"ln -sfn {host}/socket endpoint")

    def promote(self, new, followers):
        send(new, "REPLICAOF NO ONE")
        self.lead_to(new)
        for host in followers:
            send(host, f"REPLICAOF {address(new)} 6379")

    def is_ready(self):
        return self.primary()


class SentinelGroup(Group):
    def __init__(self, detection, replicas=2):
        super().__init__(replicas)
        self.create_servers()
        for host in self.MONITORS:
            settings = f"port 26379\nsentinel monitor mymaster {address(1)} 6379 2\n"
            if detection:
                settings += f"sentinel down-after-milliseconds mymaster {detection}\n"
            self.create(
                host, settings + "sentinel failover-timeout mymaster 5000", "--sentinel"
            )
        others = "&".join(f"addr={address(host)}:26379" for host in self.MONITORS[1:])
        self.url = f"redis+sentinel://{address(4)}:26379/mymaster?{others}"

    def is_ready(self):
        primary = self.primary()

        def agrees(host):
            state = str(send(host, "SENTINEL MASTER mymaster"))
            replicas = str(send(host, "SENTINEL REPLICAS mymaster"))
            return (
                f"'ip', '{address(primary)}'" in state
                and "'flags', 'master'," in state
                and "'num-other-sentinels', '2'" in state
                and replicas.count("'flags', 'slave',") == len(self.SERVERS) - 1
                and replicas.count("'master-link-status', 'ok'")
                == len(self.SERVERS) - 1
            )

        return primary and all(map(agrees, self.MONITORS))


class Cluster(Group):
    """The monitors are the primaries of other shards."""

    def __init__(self, detection, replicas=2):
        super().__init__(replicas)
        hosts = self.SERVERS + self.MONITORS
        for host in hosts:
            timeout = f"cluster-node-timeout {detection}" if detection else ""
            self.create(
                host,
                f'save ""\nrepl-diskless-sync-delay 0\ncluster-enabled yes\ncluster-allow-replica-migration no\n{timeout}',
            )
            send(host, f"CLUSTER SET-CONFIG-EPOCH {host}")
            for other in hosts[: hosts.index(host)]:
                send(host, f"CLUSTER MEET {address(other)} 6379")
        send(1, "CLUSTER ADDSLOTSRANGE 3 16383")
        for slot, host in enumerate(self.MONITORS):
            send(host, f"CLUSTER ADDSLOTS {slot}")
        command = f"CLUSTER REPLICATE {send(1, 'CLUSTER MYID')}"
        wait_until(lambda: all(send(h, command) == "OK" for h in self.SERVERS[1:]))
        others = "&".join(f"addr={address(host)}:6379" for host in hosts[1:4])
        self.url = f"redis+cluster://{address(1)}:6379?{others}"

    def is_ready(self):
        def agrees(host):
            nodes = send(host, "CLUSTER NODES")
            return (
                "cluster_state:ok" in send(host, "CLUSTER INFO")
                and nodes.count("slave") == len(self.SERVERS) - 1
                and "fail" not in nodes
            )

        time.sleep(0.2)
        return self.primary() and all(map(agrees, self.SERVERS + self.MONITORS))
