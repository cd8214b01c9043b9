"""The errors that the plugin returns to the host. See "Errors" in docs/backends/protocol.md."""

import store_pb2 as pb


class ProtocolError(Exception):
    """An error that is returned to the host as a protocol Error message."""

    def __init__(self, error_class: int, message: str, field: str = "", value: str = "", rule: str = ""):
        super().__init__(message)
        self.error = pb.Error(message=message, field=field, value=value, rule=rule, **{"class": error_class})


def invalid(field: str, value: object, rule: str) -> ProtocolError:
    return ProtocolError(pb.ERROR_CLASS_INVALID, f"{field} is {value}; it must be {rule}", field, str(value), rule)


def unsupported(message: str) -> ProtocolError:
    return ProtocolError(pb.ERROR_CLASS_UNSUPPORTED, message)


def not_applied(message: str) -> ProtocolError:
    """Return the error for a request that definitely had no effect."""
    return ProtocolError(pb.ERROR_CLASS_NOT_APPLIED, message)


def unknown(message: str) -> ProtocolError:
    """Return the error for a request that may have taken effect."""
    return ProtocolError(pb.ERROR_CLASS_UNKNOWN, message)
