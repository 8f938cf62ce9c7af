"""Somebody has entered the wrong thing."""

from faults.trial import changing


def test_the_public_address_is_wrong(trial):
    def change(address):
        trial.pbx.fipple(f"switch set --public {address}")

    trial.check(changing(change, "203.0.113.99", "auto"), "address")


def test_the_trunks_password_is_wrong(trial, office):
    [trunk] = office.rest("GET", "resources")
    path = f"resources/{trunk['id']}"
    [gateway] = office.rest("GET", path)["gateways"]

    def change(password):
        office.rest("PATCH", path, {"gateways": [gateway | {"password": password}]})

    trial.check(changing(change, "wrong", "secret"), "telco.*password")


def test_a_phones_password_is_wrong(trial, office):
    login = trial.ada.login

    def change(password):
        office.rest("PATCH", f"devices/{login['id']}", {"sip": {"password": password}})

    fault = changing(change, "another-Passw0rd-of-its-own", login["password"])
    trial.check(fault, "(?=.*Desk 110).*password")
