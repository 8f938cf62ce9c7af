"""The URLs that psql takes, at a real PostgreSQL and PgBouncer."""

import subprocess
from pathlib import Path

import pytest

from rig.installed import POSTGRES
from rig.ports import free_address
from rig.postgres import USER, Postgres
from rig.waiting import eventually

pytestmark = pytest.mark.needs(POSTGRES, "pgbouncer", "openssl")


@pytest.fixture(scope="module")
def server():
    """Its folder, its address and PgBouncer's. Its certificate is signed with SHA-384."""
    pooler = free_address()
    pool_host, pool_port = pooler.split(":")
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -sha384 -nodes"
    with Postgres() as postgres:
        folder, host, port = postgres.folder, postgres.host, postgres.port
        Path(folder, "pool.ini").write_text(
            f"[databases]\n* = host={host} port={port}\n[pgbouncer]\nlisten_addr={pool_host}\n"
            f"listen_port={pool_port}\nunix_socket_dir=\nauth_file=users\npool_mode=transaction\n"
            "default_pool_size=1\n"
        )
        postgres.sh(f"""echo '"fipple" "secret"' >users
            {new} -subj /CN=lab -keyout ca.key -out ca.pem
            {new} -subj /CN=db -CA ca.pem -CAkey ca.key -keyout data/server.key \
                -out data/server.crt -addext subjectAltName=IP:{host} \
                -addext basicConstraints=CA:FALSE""")
        postgres.start("-l")
        pool = subprocess.Popen(["pgbouncer", "pool.ini"], cwd=folder, user=USER)
        yield {"folder": folder, "address": postgres.address, "port": port, "pooler": pooler}
        pool.kill()


def follow(node, server, url):
    url = f"postgres://fipple:secret@{url.format(**server)}"
    return node.cli("records", "follow", "--once", "--to", url)


@pytest.mark.parametrize(
    "url",
    [
        "{address}/postgres",
        "{address}/postgres?sslmode=require&channel_binding=require&sslrootcert={folder}/ca.pem",
        "{address}/postgres?sslrootcert={folder}/ca.pem&sslmode=verify-full",
        "/postgres?host={folder}&port={port}",
    ],
)
def test_usual_urls_work(node, server, url):
    done = follow(node, server, url)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    ("url", "said"),
    [
        ("{address}/postgres?sslmode=require", "sslrootcert"),
        ("{address}/postgres?sslrootcert={folder}/password", "no certificate"),
        ("{address}/postgres?sslcert=own.pem", "sslcert"),
    ],
)
def test_errors_name_the_cause_and_no_password(node, server, url, said):
    done = follow(node, server, url)
    assert done.returncode and said in done.stderr and "secret" not in done.stderr


def test_followers_share_one_pooled_connection(node, server):
    eventually(
        "PgBouncer listens", lambda: not follow(node, server, "{pooler}/postgres").returncode
    )
    url = f"postgres://fipple:secret@{server['pooler']}/postgres"
    command = node.command("records", "follow", "--once", "--to", url)
    followers = [subprocess.Popen(command, env=node.env) for _ in range(8)]
    assert [follower.wait() for follower in followers] == [0] * 8


def test_a_sink_that_keeps_failing_raises_a_notice(office):
    node, address = office.node, free_address()
    url = f"postgres://fipple:secret@{address}/postgres"
    node.cluster.spawn("sink", node.command("records", "follow", "--to", url))
    (title,) = eventually("a notice", lambda: office.notices("sink"), 240)
    assert address in title and "secret" not in title
