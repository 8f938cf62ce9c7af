"""MinIO on loopback."""

import os
import subprocess

from rig.installed import environment
from rig.ports import free_address
from rig.rest import Rest
from rig.waiting import eventually


class S3:
    """A server with the bucket `backups`. Commands need `credentials` in their environment."""

    def __init__(self, cluster):
        self.cluster, self.address, self.secret = cluster, free_address(), os.urandom(16).hex()
        self.credentials = {"AWS_ACCESS_KEY_ID": "fipple", "AWS_SECRET_ACCESS_KEY": self.secret}
        self.folder = cluster.folder / "s3"
        (self.folder / "backups").mkdir(parents=True)
        self.start()

    def target(self, path="backups/phone system"):
        return f"s3://{path}?endpoint=http://{self.address}"

    def start(self):
        env = environment() | {
            "HOME": str(self.cluster.folder),
            "MINIO_ROOT_USER": "fipple",
            "MINIO_ROOT_PASSWORD": self.secret,
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CI_CD": "on",
        }
        command = ["minio", "server", "--quiet", "--address", self.address, self.folder]
        self.process = self.cluster.spawn("minio", command, env)
        eventually("MinIO is ready", self.is_ready)

    def is_ready(self):
        return Rest(self.address).raw("GET", "/minio/health/cluster")[0] == 200

    def request(self, method, path, *flags):
        """Returns the body of a signed request's response."""
        login = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"fipple:{self.secret}"]
        curl = ["curl", "-s", "--noproxy", "*", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
        command = [*curl, *login, "-X", method, *flags, f"http://{self.address}/{path}"]
        return subprocess.check_output(command, text=True)

    def stop(self):
        self.process.kill()
        self.process.wait()
