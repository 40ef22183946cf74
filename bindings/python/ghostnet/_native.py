"""Opens and closes an embedded peer through libghostnet. All other calls use the peer's API socket."""
import ctypes
import os
import shutil
import weakref
from typing import Mapping, Sequence

from . import errors

Options = Mapping[str, str | int | bool | Sequence[str]]

LIBRARY = "libghostnet.so.1"
WHY_MAX = 512


class Config(ctypes.Structure):
    """The struct gn_peer_config of include/ghostnet/peer.h."""
    _fields_ = [("size", ctypes.c_size_t), ("data_dir", ctypes.c_char_p), ("listen", ctypes.c_char_p),
                ("options", ctypes.POINTER(ctypes.c_char_p)), ("join_timeout_s", ctypes.c_uint),
                ("fetch_timeout_s", ctypes.c_uint), ("log", ctypes.c_void_p), ("log_data", ctypes.c_void_p),
                ("serve_api", ctypes.c_bool)]


def open_default_library() -> ctypes.CDLL:
    """Prefers the installed library. A build folder in PATH has the library beside its program."""
    try:
        return ctypes.CDLL(LIBRARY)
    except OSError:
        program = shutil.which("ghostnet")
        built = program and os.path.join(os.path.dirname(os.path.realpath(program)), LIBRARY)
        if not built or not os.path.exists(built):
            raise
        return ctypes.CDLL(built)


def load_library() -> ctypes.CDLL:
    name = os.environ.get("GHOSTNET_LIB", LIBRARY)
    try:
        library = ctypes.CDLL(name) if "GHOSTNET_LIB" in os.environ else open_default_library()
    except OSError as error:
        raise errors.Error(f"cannot load {name}: {error}. Install libghostnet, or set GHOSTNET_LIB to its path",
                           "UNSUPPORTED") from error
    library.gn_err_name.restype = ctypes.c_char_p
    return library


def c_string(text: str) -> bytes:
    if "\0" in text:
        raise errors.Invalid(f"invalid argument {text!r}: it contains a NUL character", "INVALID")
    return os.fsencode(text)


def encode_options(options: Options) -> list[bytes]:
    encoded = []
    for name, value in options.items():
        for item in [value] if isinstance(value, (str, int)) else value:
            encoded.append(c_string(f"{name}={('yes' if item else 'no') if isinstance(item, bool) else item}"))
    return encoded


class NativePeer:
    """A running peer. `close` stops it, and also runs when the object is collected or the interpreter exits."""

    def __init__(self, data_dir: str, listen: str | None, options: Options) -> None:
        library = load_library()
        encoded = encode_options(options)
        config = Config(size=ctypes.sizeof(Config), data_dir=c_string(data_dir), listen=c_string(listen) if listen else None,
                        options=(ctypes.c_char_p * (len(encoded) + 1))(*encoded), serve_api=True)
        handle, why = ctypes.c_void_p(), ctypes.create_string_buffer(WHY_MAX)
        if code := library.gn_peer_new(ctypes.byref(handle), why, ctypes.byref(config)):
            raise errors.from_code(library.gn_err_name(code).decode(), why.value.decode(errors="replace"))
        self.close = weakref.finalize(self, library.gn_peer_close, handle)
