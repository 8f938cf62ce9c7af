"""Serves Piper and Whisper on this machine, with OpenAI's audio API."""

import argparse
import asyncio
import json
import logging
import os
import socket
import sys
from ipaddress import ip_address
from pathlib import Path

from aiohttp import web
from api import Api, RequestError, run_whisper
from models import DEFAULT_VOICES, WHISPERS, Models, SetupError
from voices import Voice

# Not FIPPLE_…, because fipple rejects such variables unless they are its settings.
KEY_VARIABLE = "SPEECH_API_KEY"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("serve", description=__doc__)
    add = parser.add_argument
    add("--listen", default="127.0.0.1:8880", metavar="HOST:PORT", help="default: %(default)s")
    add(
        "--language",
        action="append",
        default=[],
        choices=DEFAULT_VOICES,
        help="load this language's default voices; repeatable; en if no voice is named",
    )
    add(
        "--voice",
        action="append",
        default=[],
        metavar="NAME_OR_PATH",
        help="load a Piper voice, such as en_GB-cori-high, or an .onnx file; repeatable",
    )
    add(
        "--whisper",
        default="base",
        metavar="NAME_OR_PATH",
        help=f"{', '.join(WHISPERS)}, none, a model's folder or a ggml file; default: base",
    )
    add("--models", type=Path, metavar="FOLDER", help="take models from here; download none")
    add("--key-file", type=Path, metavar="FILE", help=f"require this key; or set {KEY_VARIABLE}")
    add("--download-only", action="store_true", help="install, download and exit")
    return parser.parse_args()


def read_key(file: Path | None) -> bytes:
    key = file.read_bytes() if file else os.environb.get(KEY_VARIABLE.encode())
    if key is not None and not key.strip():
        raise SetupError(f"{file or KEY_VARIABLE} is empty. Put a key in it.")
    return (key or b"").strip()


def bind(address: str) -> socket.socket:
    """It does not listen yet: while models load, fipple is refused at once and need not wait."""
    host, _, port = address.rpartition(":")
    if not host or not port.isdecimal() or int(port) > 65535:
        raise SetupError(f"--listen takes HOST:PORT, such as 127.0.0.1:8880, not {address}")
    try:
        listener = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET)
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.bind((host.strip("[]"), int(port)))
    except OSError as error:
        problem = f"cannot listen on {address}: {error.strerror}"
        raise SetupError(f"{problem}. Choose another address with --listen.") from error
    return listener


def find_models(options: argparse.Namespace) -> tuple[list[Path], Path | None]:
    cache = Path(os.environ["SPEECH_CACHE"])
    models = Models(options.models or cache / "models", not options.models, cache)
    defaults = [name for language in options.language for name in DEFAULT_VOICES[language]]
    names = dict.fromkeys(options.voice + defaults or DEFAULT_VOICES["en"])
    voices = [models.voice(name) for name in names]
    return voices, None if options.whisper == "none" else models.whisper(options.whisper)


def announce(listener: socket.socket, api: Api) -> None:
    host, port = listener.getsockname()[:2]
    if not api.key and not ip_address(host).is_loopback:
        advice = f"Add --key-file, or set {KEY_VARIABLE}."
        print(f"warning: anyone who can reach port {port} can use it. {advice}", file=sys.stderr)
    if ip_address(host).is_unspecified:
        host = socket.gethostname()
    host = f"[{host}]" if ":" in host else host
    document = {"url": f"http://{host}:{port}/v1"} | ({"api_key": "YOUR_KEY"} if api.key else {})
    print(f"Voices: {', '.join(voice.name for voice in api.voices)}")
    print(f"Whisper: {api.whisper.name if api.whisper else 'none'}")
    print("Ready. To use it, run:\n")
    print(f"    fipple docs put cluster speech '{json.dumps(document)}'\n", flush=True)


def main() -> None:
    options = parse_options()
    # Their messages can quote a request's text.
    for library in ("aiohttp", "piper"):
        logging.getLogger(library).setLevel(logging.CRITICAL)
    if options.download_only:
        find_models(options)
        return
    key, listener = read_key(options.key_file), bind(options.listen)
    voices, whisper = find_models(options)
    languages = asyncio.run(run_whisper(whisper)).split() if whisper else []
    api = Api([Voice(model) for model in voices], whisper, languages, key)
    web.run_app(
        api.application(),
        sock=listener,
        print=lambda _: announce(listener, api),
        access_log=None,
        # Work for a client that has given up would only delay the others.
        handler_cancellation=True,
        shutdown_timeout=2,
    )


if __name__ == "__main__":
    try:
        main()
    except (SetupError, RequestError, OSError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
