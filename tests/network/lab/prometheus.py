"""A Prometheus server with the shipped configuration and rules."""

import json
import shutil
from urllib.parse import urlencode

from rig.installed import REPOSITORY
from rig.rest import Rest
from rig.waiting import wait_for

from .hosts import Host

ADDRESS = "127.0.0.1:9090"


class Prometheus:
    def __init__(self, host: Host, targets: list[str]) -> None:
        self.client = Rest(ADDRESS, None, host.inside)
        shipped = REPOSITORY / "deploy/prometheus"
        shutil.copy(shipped / "fipple.rules.yml", host.folder)
        settings, marker, _ = (shipped / "prometheus.yml").read_text().partition("- targets:")
        (host.folder / "prometheus.yml").write_text(f"{settings}{marker} {json.dumps(targets)}\n")
        flags = "--config.file=prometheus.yml --storage.tsdb.path=series"
        host.start("prometheus", f"prometheus {flags} --web.listen-address={ADDRESS}")

        def has_tried_all() -> bool:
            return len(self.query("up")) == len(targets)

        wait_for("Prometheus scrapes", has_tried_all, 60, despite=(OSError, AssertionError))

    def query(self, expression: str) -> list[tuple[dict[str, str], float]]:
        """The labels and the value of each series."""
        status, body = self.client.raw("GET", f"/api/v1/query?{urlencode({'query': expression})}")
        assert status == 200, body
        series = json.loads(body)["data"]["result"]
        return [(one["metric"], float(one["value"][1])) for one in series]

    def by(self, label: str, expression: str) -> dict[str, float]:
        """The highest value that any node reports, by a label."""
        series = self.query(f"max by ({label}) ({expression})")
        return {labels[label]: value for labels, value in series}
