"""An input or a signal is plain JSON, since any runtime may read it. So its sender checks that each record can be read back from that."""

import json
from collections.abc import Mapping

from .._json import JsonDefault, is_converted_by, to_json
from . import losses, values
from .classes import is_record
from .libraries import is_library
from .sameness import Comparison

NOT_REBUILDABLE = " \t"  # after a result; to every other reader it is white space in JSON
LOSES_TYPES = "\t" + NOT_REBUILDABLE


def check(value: object, default: JsonDefault) -> None:
    kind = type(value)
    if isinstance(value, Mapping | list | tuple):
        for member in value.values() if isinstance(value, Mapping) else value:
            check(member, default)
    elif is_record(kind):
        if is_converted_by(default, value):
            return  # the caller has chosen another form
        plain, got = json.loads(to_json(value, default)), None
        try:
            got = values.restore(plain, kind)
            Comparison(allows_conversions=True, is_input=True, default=default).check(value, got, kind.__name__)
        except Exception as error:
            if got is None and is_library(kind):
                return  # API clients do not validate their responses, and a reader that does gets this error
            raise TypeError(f"a {kind.__name__} does not survive JSON: {error}; change the field, or send a dict") from None


def encode(value: object, default: JsonDefault) -> str:
    data = values.encode(value, default)  # first, since it rejects a circular value
    check(value, default)
    return data


def mark_result(data: str, value: object, default: JsonDefault) -> str:
    """A job's result is never rejected for its readers' sake, since most want only the JSON. It says if its class would change it."""
    try:
        check(value, default)
    except TypeError:
        return data + (LOSES_TYPES if losses.loses_types(value) else NOT_REBUILDABLE)
    return data
