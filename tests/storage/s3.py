"""MinIO on loopback."""

import os
import shutil
import subprocess
from contextlib import closing
from http.client import HTTPConnection

import pytest

from cluster import ENVIRONMENT, free_address, wait_for


class S3:
    """A server with the bucket `backups`. Commands need `credentials` in their environment."""

    def __init__(self, cluster):
        self.cluster, self.address, self.secret = cluster, free_address(), os.urandom(16).hex()
        self.binary = shutil.which("minio") or pytest.skip("minio is not installed")
        self.credentials = {"AWS_ACCESS_KEY_ID": "fipple", "AWS_SECRET_ACCESS_KEY": self.secret}
        self.folder = cluster.folder / "s3"
        (self.folder / "backups").mkdir(parents=True)
        self.start()

    def target(self, path="backups/phone system"):
        return f"s3://{path}?endpoint=http://{self.address}"

    def start(self):
        env = ENVIRONMENT | {
            "HOME": str(self.cluster.folder),
            "MINIO_ROOT_USER": "fipple",
            "MINIO_ROOT_PASSWORD": self.secret,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CI_CD": "on",
        }
        command = [self.binary, "server", "--quiet", "--address", self.address, self.folder]
        self.process = self.cluster.spawn("minio", command, env)
        wait_for("MinIO is ready", self.is_ready)

    def is_ready(self):
        with closing(HTTPConnection(self.address, timeout=10)) as connection:
            connection.request("GET", "/minio/health/cluster")
            return connection.getresponse().status == 200

    def request(self, method, path, *flags):
        """Returns the body of a signed request's response."""
        login = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"fipple:{self.secret}"]
        curl = ["curl", "-s", "--noproxy", "*", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        command = [*curl, *login, "-X", method, *flags, f"http://{self.address}/{path}"]
        return subprocess.check_output(command, text=True)

    def stop(self):
        self.process.kill()
        self.process.wait()
