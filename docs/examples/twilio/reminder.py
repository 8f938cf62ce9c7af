"""Calls a customer about an appointment, which they confirm by pressing 1.

flask --app reminder run &
fipple demo answer +14155550123 --press 1 -- flask --app reminder remind +14155550123
"""

import os

import click
from flask import Flask, abort, request
from twilio.request_validator import RequestValidator
from twilio.rest import Client
from twilio.twiml.voice_response import VoiceResponse

APP_URL = os.environ.get("APP_URL", "http://localhost:5000")

app = Flask(__name__)
validator = RequestValidator(os.environ["API_KEY"])
confirmed: set[str] = set()


@click.command()
@click.argument("number")
def remind(number: str) -> None:
    """Calls NUMBER, and prints the call's SID."""
    client = Client("AC" + os.environ["ACCOUNT_ID"], os.environ["API_KEY"])
    client.api.base_url = os.environ["API_URL"]
    call = client.calls.create(
        to=number,
        from_=os.environ["DID"],
        url=f"{APP_URL}/voice",
        status_callback=f"{APP_URL}/status",
    )
    print(call.sid)


app.cli.add_command(remind)


@app.before_request
def verify_signature() -> None:
    signature = request.headers.get("X-Twilio-Signature", "")
    if not validator.validate(request.url, request.form, signature):
        abort(403)


@app.post("/voice")
def ask() -> str:
    response = VoiceResponse()
    gather = response.gather(action="/confirm", num_digits=1)
    gather.say("Your bicycle service is tomorrow at ten. To confirm, press 1.")
    response.say("We will call again.")
    return str(response)


@app.post("/confirm")
def confirm() -> str:
    response = VoiceResponse()
    if request.form["Digits"] == "1":
        confirmed.add(request.form["CallSid"])
        response.say("Thank you. See you tomorrow.")
    else:
        response.redirect("/voice")
    return str(response)


@app.post("/status")
def status() -> tuple[str, int]:
    call = request.form
    result = "confirmed" if call["CallSid"] in confirmed else "not confirmed"
    print(f"{call['To']}: {call['CallStatus']}, {result}", flush=True)
    return "", 204
