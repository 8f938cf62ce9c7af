"""Finds models in a folder, and downloads those that it lacks."""

import json
import sys
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

import ggml

VOICES = "rhasspy/piper-voices"
WHISPERS = ["tiny", "base", "small", "medium"]
# The recordings behind these permit commercial use: see README.md.
DEFAULT_VOICES = {
    "en": ["en_US-ljspeech-medium", "en_US-john-medium"],
    "de": ["de_DE-thorsten-medium"],
    "es": ["es_ES-davefx-medium"],
    "fr": ["fr_FR-siwis-medium"],
}


class SetupError(Exception):
    """Why the server cannot start, and what to do about it."""


@dataclass(frozen=True)
class Models:
    folder: Path
    may_download: bool
    # Where a converted model is kept. The operator's own folders may be read-only.
    cache: Path

    def voice(self, name: str) -> Path:
        """The .onnx file of a voice. Its .onnx.json is beside it."""
        is_path = name.endswith(".onnx") or "/" in name
        model = Path(name) if is_path else self.folder / f"{name}.onnx"
        missing = [it for it in (model, Path(f"{model}.json")) if not it.is_file()]
        if missing and (is_path or not self.may_download):
            raise SetupError(f"{missing[0]} is missing. A voice is NAME.onnx and NAME.onnx.json.")
        if missing:
            with self.scratch(name) as scratch:
                index = json.loads(download(VOICES, "voices.json", scratch).read_bytes())
                if name not in index:
                    similar = ", ".join(it for it in index if it[:3] == f"{name[:2]}_")
                    choices = similar or f"those at https://huggingface.co/{VOICES}"
                    raise SetupError(f"unknown voice {name}. Choose from {choices}")
                for file in index[name]["files"]:
                    if file.endswith((".onnx", ".onnx.json")):
                        download(VOICES, file, scratch).replace(self.folder / Path(file).name)
        return model

    def whisper(self, name: str) -> Path:
        """The model in whisper.cpp's format."""
        model = self.folder / f"ggml-{name}.bin"
        if model.is_file():
            return model
        if name not in WHISPERS:
            if Path(name).is_file():
                return Path(name)
            if Path(name).is_dir():
                return self.converted(Path(name))
            names = ", ".join(WHISPERS)
            raise SetupError(f"unknown Whisper model {name}. Use {names}, none, or a path.")
        if not self.may_download:
            raise SetupError(f"{model} is missing. Copy it there, or add --whisper none.")
        with self.scratch(f"Whisper {name}") as scratch:
            for file in ggml.SOURCES:
                download(f"openai/whisper-{name}", file, scratch)
            ggml.convert(Path(scratch), model)
        return model

    def converted(self, source: Path) -> Path:
        """The same for a folder with the files of an openai/whisper-* repository."""
        if missing := [it for it in ggml.SOURCES if not (source / it).is_file()]:
            raise SetupError(f"{source} lacks {', '.join(missing)}. Or name a ggml .bin file.")
        weights = (source / "model.safetensors").resolve()
        version = sha256(f"{weights} {weights.stat().st_mtime_ns}".encode()).hexdigest()[:16]
        model = self.cache / f"converted-{version}.bin"
        if not model.is_file():
            try:
                ggml.convert(source, model)
            except Exception as error:  # The files can be anything.
                raise SetupError(f"cannot convert {source}: {error!r}. Use a ggml file.") from error
        return model

    def scratch(self, what: str) -> TemporaryDirectory[str]:
        """Files leave it when they are complete, so an interrupted run leaves no half model."""
        print(f"Downloading {what} to {self.folder}", file=sys.stderr)
        self.folder.mkdir(parents=True, exist_ok=True)
        return TemporaryDirectory(prefix=".download-", dir=self.folder)


def download(repository: str, file: str, folder: str) -> Path:
    # Imported here, so that a start with all its models does not even load the client.
    from huggingface_hub import hf_hub_download

    try:
        return Path(hf_hub_download(repository, file, local_dir=folder))
    except Exception as error:  # Its errors and its HTTP library's have no common base.
        cause = str(error.__cause__ or error).partition("\n")[0]
        raise SetupError(
            f"cannot download {file} of {repository} from Hugging Face: {cause}\n"
            "Check the connection, or copy the models here and add --models FOLDER."
        ) from error
