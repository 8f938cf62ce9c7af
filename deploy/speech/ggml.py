"""Converts OpenAI's Whisper models to the format of whisper.cpp, without PyTorch."""

import json
import struct
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from safetensors import safe_open

SOURCES = ["config.json", "vocab.json", "preprocessor_config.json", "model.safetensors"]
MAGIC, HALF_PRECISION = 0x67676D6C, 1
HEADER = """vocab_size max_source_positions d_model encoder_attention_heads encoder_layers
    max_target_positions d_model decoder_attention_heads decoder_layers num_mel_bins"""
# From the tensor names of Transformers to the original ones, in this order.
RENAMES = """model.= layers=blocks encoder_attn=cross_attn self_attn=attn final_layer_norm=mlp_ln
    _layer_norm=_ln q_proj=query k_proj=key v_proj=value out_proj=out fc1=mlp.0 fc2=mlp.2
    embed_tokens=token_embedding encoder.layer_norm=encoder.ln_post decoder.layer_norm=decoder.ln
    embed_positions.weight=positional_embedding"""


def convert(source: Path, target: Path) -> None:
    with TemporaryDirectory(prefix=".convert-", dir=target.parent) as scratch:
        partial = Path(scratch, target.name)
        with partial.open("wb") as file:
            file.writelines(parts(source))
        partial.replace(target)


def integers(*values: int) -> bytes:
    return struct.pack(f"<{len(values)}i", *values)


def parts(source: Path) -> Iterator[bytes]:
    config, vocabulary, audio = (json.loads((source / it).read_bytes()) for it in SOURCES[:3])
    yield integers(MAGIC, *(config[name] for name in HEADER.split()), HALF_PRECISION)
    filters = np.array(audio["mel_filters"], "<f4")
    yield integers(*filters.shape) + filters.tobytes()

    # The vocabulary spells each unprintable byte as a character from U+0100 on.
    printable = [*range(33, 127), *range(161, 173), *range(174, 256)]
    others = [byte for byte in range(256) if byte not in printable]
    byte_of = {byte: byte for byte in printable} | dict(enumerate(others, 256))
    yield integers(len(vocabulary))
    for token in sorted(vocabulary, key=vocabulary.get):
        yield integers(len(token)) + bytes(byte_of[ord(letter)] for letter in token)

    with safe_open(source / "model.safetensors", "numpy") as weights:
        for name in weights.offset_keys():
            tensor = weights.get_tensor(name)
            for pair in RENAMES.split():
                name = name.replace(*pair.split("="))
            is_half = tensor.ndim > 1 and "positional" not in name
            if "conv" in name and "bias" in name:
                tensor = tensor[:, None]
            yield integers(tensor.ndim, len(name), is_half, *tensor.shape[::-1]) + name.encode()
            yield tensor.astype("<f2" if is_half else "<f4").tobytes()
