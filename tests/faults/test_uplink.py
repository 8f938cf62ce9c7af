"""The way to the carrier is broken."""

from faults.trial import changing, dropping
from network.lab.internet import NAMES


def test_the_uplink_is_cut(trial, site):
    trial.check(dropping(site, "forward", "oif eth0"), "telco")


def test_large_packets_are_lost(trial, site):
    trial.check(dropping(site, "forward", "oif eth0 meta length > 1000"), "telco.*MTU")


def test_dns_is_silent(trial, site):
    trial.check(dropping(site, "forward", "udp dport 53"), "DNS")


def test_dns_names_the_wrong_server(trial, internet):
    def publish(number):
        NAMES["sip.telco.test"] = number
        internet.publish("")

    trial.check(changing(publish, 99, NAMES["sip.telco.test"]), "telco.*(DNS|name)")
