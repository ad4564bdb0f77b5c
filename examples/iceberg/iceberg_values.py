# SPDX-License-Identifier: Apache-2.0
"""Gives one value the type of a column, where the node cannot: for an owner's type, and for a record that the topic has lost."""
import base64
import datetime
import decimal
import json
import math
import re
import struct
import uuid
from decimal import Decimal
from typing import Any

from pyiceberg import types

from iceberg_spelling import Spelling

PLACEHOLDERS = {"", "-", "--", "---", "\u2013", "\u2014", ".", "..", "...", "?", "na", "n/a", "n.a.", "#n/a", "<na>", "null", "(null)",
                "nil", "unknown", "undefined", "no data", "not available", "\\n", "nan", "+nan", "-nan"}
NUMBER = re.compile(r"[+-]?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|inf|infinity|nan)", re.ASCII | re.IGNORECASE)
GROUPED = re.compile(r"[+-]?[1-9]\d{0,2}(,\d{3})+(\.\d*)?")
MOMENT = re.compile(r"(\d+|[a-z]+)[-./ ]+(\d+|[a-z]+)[-./, ]+(\d+)"
                    r"(?:[t, ]+(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?([ap]m)? ?(?:z|utc|([+-])(\d\d):?(\d\d)?)?(?:\[.*\])?)?")
MONTHS = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
EPOCH = datetime.datetime(1970, 1, 1)
DIGITS = decimal.Context(prec=80, rounding=decimal.ROUND_HALF_UP)
JSON = json.JSONDecoder(parse_float=Decimal, parse_int=Decimal)
MISFITS = (ValueError, ArithmeticError)
# Forms of a string column, beside json, uuid and time3 to time9. An append-only column is mixed once its form has changed.
TEXT, MIXED = "text", "mixed"
# Follows a form if the column has rows of release 0.5.0, which stored no forms.
UNSURE = "?"


class Formed(str):
    """A string that is not known to be plain text."""
    form: str


def with_form(text: str, form: str) -> str:
    if form.startswith(TEXT):
        return text
    formed = Formed(text)
    formed.form = form
    return formed


class Rounded(ValueError):
    """The argument is the nearest value that the column holds."""


def require(condition: object) -> None:
    if not condition:
        raise ValueError


def parse(text: str | None) -> Any:
    """Returns None for a text that is not JSON."""
    try:
        return None if text is None else JSON.decode(text)
    except (*MISFITS, RecursionError):
        return None


def is_json(value: Any) -> bool:
    return isinstance(value, Formed) and value.form.startswith(("json", MIXED)) and (value == "null" or parse(value) is not None)


def shows_spelling(value: Any) -> bool:
    """True if a column's value tells how its record wrote it. A time or a decimal may have gained zeros, and a struct nulls."""
    if isinstance(value, Formed):
        if value.form == "json" + UNSURE:
            return not isinstance(parse(value), (Decimal, bool))
        if value.form == MIXED:
            return not is_json(value) and not re.fullmatch(r"[\d:]{8}\.\d+", value)
        return not value.form.startswith("time")
    if isinstance(value, list):
        return all(map(shows_spelling, value))
    return value is None or type(value) in (str, bool, int, datetime.date)


def as_written(value: Any, spelling: Spelling) -> Any:
    """A struct of the node has the members of all records, under the names of columns. Returns the record's own object."""
    if isinstance(value, dict) and spelling.properties:
        members = ((*spelling.member(field), member) for field, member in value.items() if member is not None)
        return {name: as_written(member, inner) for name, inner, member in members}
    if isinstance(value, list):
        return [as_written(element, spelling.entries()) for element in value]
    return with_form(value, "json") if isinstance(value, str) and spelling.type == "json" else value


def is_placeholder(value: Any) -> bool:
    return isinstance(value, str) and (value.strip().lower() in PLACEHOLDERS or value.strip() in ("None", "NaT"))


def to_json(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ",".join(f"{to_json(to_text(name))}:{to_json(member)}" for name, member in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(to_json, value)) + "]"
    return str(value) if isinstance(value, Decimal) or is_json(value) else json.dumps(value, ensure_ascii=False, default=to_text)


def to_text(value: Any) -> str:
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat().replace("+00:00", "Z")
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return str(value) if isinstance(value, (str, uuid.UUID)) else to_json(value)


def to_number(value: Any, spelling: Spelling) -> Decimal:
    if not isinstance(value, str):
        require(type(value) in (int, float, Decimal))
        return Decimal(str(value))
    text = value.strip()
    if spelling.thousands == ".":
        text = text.translate(str.maketrans(".,", ",."))
    if spelling.thousands and GROUPED.fullmatch(text):
        text = text.replace(",", "")
    require(NUMBER.fullmatch(text))
    return Decimal(text)


def parse_moment(text: str, order: str | None) -> datetime.datetime:
    if (match := MOMENT.fullmatch(text.strip().lower())) is None:
        raise ValueError
    first, second, third, hour, minute, seconds, fraction, half, sign, zone_hours, zone_minutes = match.groups("0")
    order = "mdy" if first.isalpha() else "ymd" if len(first) == 4 else "dmy" if second.isalpha() else order
    require(order in ("ymd", "dmy", "mdy"))
    parts = dict(zip(str(order), (first, second, third)))
    require(len(parts["y"]) == 4)
    month = MONTHS.index(parts["m"][:3]) + 1 if parts["m"].isalpha() else int(parts["m"])
    hours = int(hour) if half == "0" else int(hour) % 12 + 12 * (half == "pm")
    moment = datetime.datetime(int(parts["y"]), month, int(parts["d"]), hours, int(minute), int(seconds), int(fraction[:6].ljust(6, "0")))
    return moment - datetime.timedelta(hours=int(sign + zone_hours), minutes=int(sign + zone_minutes))


def to_moment(value: Any, spelling: Spelling) -> datetime.datetime:
    """Returns the time in UTC, without a zone."""
    if isinstance(value, datetime.date):
        value = value.isoformat()
    if isinstance(value, str):
        return parse_moment(value, spelling.date_order)
    if isinstance(value, list):
        require(len(value) in (3, 5, 6, 7))
        year, month, day, hour, minute, second, nanoseconds = (convert(part, types.IntegerType(), spelling)
                                                               for part in value + [0] * (7 - len(value)))
        return datetime.datetime(year, month, day, hour, minute, second, nanoseconds // 1000)
    require(spelling.type in ("timestamp", "timestamp_ms"))
    count, is_ms = to_number(value, spelling), spelling.type == "timestamp_ms"
    # The node distrusts a proposed unit for milliseconds that could be seconds, and for seconds before 2001.
    is_doubtful = 0 < count < 4_102_444_800 if is_ms else count < 10**9
    require(abs(count) < 10**15 and not (spelling.is_proposed and is_doubtful) and not (is_ms and count % 1))
    return EPOCH + datetime.timedelta(microseconds=math.floor(count * (1000 if is_ms else 10**6)))


def convert_number(number: Decimal, kind: types.IcebergType) -> int | float | Decimal:
    if isinstance(kind, (types.IntegerType, types.LongType)):
        require(kind.min <= number <= kind.max and number == int(number))
        return int(number)
    if isinstance(kind, types.DecimalType):
        rounded = number.quantize(Decimal(1).scaleb(-kind.scale), context=DIGITS)
        require(rounded.copy_abs() < 10**(kind.precision - kind.scale))
        if rounded != number:
            raise Rounded(rounded)
        return rounded
    require(isinstance(kind, (types.FloatType, types.DoubleType)))
    real = struct.unpack("<f", struct.pack("<f", number))[0] if isinstance(kind, types.FloatType) else float(number)
    require(math.isfinite(real) == number.is_finite())
    return real


def to_time_text(value: Any, digits: int) -> str:
    if isinstance(value, list):
        require(2 <= len(value) <= 4 and all(isinstance(part, (int, Decimal)) for part in value))
        value = "{:02}:{:02}:{:02}.{:09}".format(*value, 0, 0)
    text = to_text(value)
    fraction = "".join(re.findall(r"[.,](\d+)", text))
    return f"{parse_moment(f'1970-01-01 {text}', None):%H:%M:%S}.{fraction[:digits].ljust(digits, '0')}"


def convert(value: Any, kind: types.IcebergType, spelling: Spelling, form: str = TEXT) -> Any:
    """Raises one of MISFITS if the column does not hold the value. The value is not None."""
    if form == "json":
        return to_json(value)
    if is_json(value) and (value.startswith('"') or not isinstance(kind, types.StringType)):
        value = parse(value)
    if form == "uuid":
        return str(uuid.UUID(to_text(value)))
    if form.startswith("time"):
        return to_time_text(value, int(form[4]))
    if isinstance(kind, types.StringType):
        return to_text(value)
    if isinstance(kind, (types.BinaryType, types.FixedType)):
        data = value.encode() if isinstance(value, str) else value
        require(isinstance(data, bytes) and (isinstance(kind, types.BinaryType) or len(data) == len(kind)))
        return data
    if isinstance(kind, types.BooleanType):
        return bool(["false", "true"].index(to_text(value).strip().lower()))
    if isinstance(kind, types.UUIDType):
        return (uuid.UUID(bytes=value) if isinstance(value, bytes) else uuid.UUID(to_text(value))).bytes
    if isinstance(kind, types.TimeType):
        return parse_moment(f"1970-01-01 {to_text(value)}", None).time()
    if isinstance(kind, types.DateType):
        moment = to_moment(value, spelling)
        require(moment.time() == datetime.time())
        return moment.date()
    if isinstance(kind, (types.TimestampType, types.TimestamptzType)):
        return to_moment(value, spelling).replace(tzinfo=datetime.timezone.utc if isinstance(kind, types.TimestamptzType) else None)
    return convert_number(to_number(value, spelling), kind)
