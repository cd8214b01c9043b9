"""Validation of options and requests, before anything is written (R-ERROR-1).

Errors use the field names of docs/backends/protocol.md.
"""

import difflib
import json
import re

import store_pb2 as pb
from errors import ProtocolError, invalid

OPTIONS = [
    pb.Option(name="path", type=pb.OPTION_TYPE_STRING, required=True, help="The database file, created if missing; a relative path is resolved against the working directory of the service."),
    pb.Option(name="strategy", type=pb.OPTION_TYPE_STRING, default="claim-only", enum=["claim-only", "lease"], help="The kind of backend; a file keeps the strategy with which it was created."),
    pb.Option(name="namespace", type=pb.OPTION_TYPE_STRING, default="default", help="Separates the jobs of services that share a file."),
    pb.Option(name="keep", type=pb.OPTION_TYPE_INT, default="10000", min=10, max=1_000_000, help="Number of runs that the claim-only strategy keeps per job; the default covers a day of a job that runs every nine seconds."),
    pb.Option(name="create", type=pb.OPTION_TYPE_BOOL, default="true", help="Whether to create a missing file and its tables; commands that only read set it to false."),
]  # fmt: skip


def read_options(text):
    """Return the configuration with defaults applied, or raise one error that lists all problems."""
    known = {o.name: o for o in OPTIONS}
    given, problems = json.loads(text or b"{}"), []
    for name in given.keys() - known.keys():
        near = difflib.get_close_matches(name, known, 1)
        problems.append(f"unknown option {name!r}" + (f"; did you mean {near[0]!r}?" if near else f"; valid options are {sorted(known)}"))
    values = {}
    for name, o in known.items():
        value = given.get(name, o.default)
        if o.required and value == "":
            problems.append(f"option {name} is required")
        elif o.type == pb.OPTION_TYPE_INT:
            try:
                values[name] = int(value)  # a string is read as a user would type it
                if not o.min <= values[name] <= o.max:
                    raise ValueError
            except (TypeError, ValueError):
                problems.append(f"option {name} is {value!r}; it must be an int from {o.min} to {o.max}")
        elif o.type == pb.OPTION_TYPE_BOOL:
            if not isinstance(value, bool) and value not in ("true", "false"):
                problems.append(f"option {name} is {value!r}; it must be true or false")
            values[name] = value in (True, "true")
        elif not isinstance(value, str):
            problems.append(f"option {name} is {value!r}; it must be a string")
        elif o.enum and value not in o.enum:
            problems.append(f"option {name} is {value!r}; it must be one of {', '.join(o.enum)}")
        else:
            values[name] = value
    if not problems and not 1 <= len(values["namespace"].encode()) <= 200:
        problems.append("option namespace must have 1 to 200 bytes")
    if problems:
        raise ProtocolError(pb.ERROR_CLASS_INVALID, "\n".join(problems))
    return values


DAY_MS = 24 * 3600 * 1000


def check_claim(c):
    check_name("job", c.job)
    check_slot(c.slot_ms)
    if len(c.id) != 16 or c.id == bytes(16):
        raise invalid("claim id", c.id.hex() or "empty", "16 random bytes")
    check_number("after", c.after, 0, 1 << 30)
    check_name("instance", c.instance)
    check_enum("reason", c.reason, pb.Reason)
    check_number("lease", c.lease_ms, 1, 30 * DAY_MS)
    check_number("max early", c.max_early_ms, 0, 366 * DAY_MS)
    check_number("max late", c.max_late_ms, 0, 366 * DAY_MS)
    check_enum("overlap", c.overlap, pb.Overlap)
    check_number("max attempts", c.max_attempts, 1, 100)
    check_number("history size", c.history_size, 1, 10_000)
    if len(c.fingerprint.encode()) > 64:
        raise invalid("fingerprint", repr(c.fingerprint[:60]), "at most 64 bytes")


def check_heartbeat(h):
    check_name("job", h.job)
    check_slot(h.slot_ms)
    check_number("token", h.token, 0, (1 << 63) - 1)
    check_number("lease", h.lease_ms, 1, 30 * DAY_MS)


def check_finish(f):
    check_name("job", f.job)
    check_slot(f.slot_ms)
    check_number("token", f.token, 0, (1 << 63) - 1)
    check_enum("outcome", f.outcome, pb.Outcome)


def check_name(field, name):
    if not 1 <= len(name.encode()) <= 200:
        raise invalid(field, repr(name[:60]), "1 to 200 bytes of UTF-8")


def check_slot(slot):
    check_number("slot", slot, -62_135_596_800_000, 253_402_300_799_999)


def check_number(field, n, low, high):
    if not low <= n <= high:
        raise invalid(field, n, f"{low} to {high}")


def check_enum(field, n, enum):
    if n == 0 or n not in enum.values():
        raise invalid(field, n, f"one of {enum.keys()[1:]}")


def write_page(last):
    """Return the token of the page that follows the attempt last (R-HISTORY-1)."""
    return b"%d/%d" % (last.slot_ms, last.attempt)


def read_page(page):
    """Return the exclusive upper bound on slot and attempt that a page token encodes."""
    if page == b"":
        return 1 << 62, 0
    match = re.fullmatch(rb"(-?\d{1,15})/(\d{1,10})", page)
    if not match:
        raise invalid("page", repr(page[:60]), "empty, or the next token of the previous page")
    return int(match[1]), int(match[2])
