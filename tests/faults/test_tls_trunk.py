"""A trunk with TLS, behind the carrier's proxy."""

import shutil

from faults.trial import changing, dropping
from network.test_trunk_tls import edge, mobile, office, pytestmark, subject, telco  # noqa: F401


def test_the_carrier_has_the_wrong_certificate(trial, edge):  # noqa: F811
    edge.sh("""cp edge.pem right.pem
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \\
            -subj /CN=edge.telco.test -keyout wrong.pem -out wrong.pem""")

    def restart(name):
        edge.power_off()
        shutil.copy(edge.folder / name, edge.folder / "edge.pem")
        edge.start("proxy", f"kamailio -DD -E -f {edge.folder}/proxy.cfg -w {edge.folder} -Y .")

    trial.check(changing(restart, "wrong.pem", "right.pem"), "telco(?!.*firewall).*certificate")


def test_its_port_is_blocked(trial, site):
    trial.check(dropping(site, "forward", "tcp dport 5071"), "telco.*5071")


def test_the_server_behind_the_proxy_is_down(trial, internet, telco):  # noqa: F811
    trial.check(internet.unplugged(telco), "telco")
