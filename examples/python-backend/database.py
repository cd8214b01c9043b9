"""The SQLite file that both backends use: its format, its transactions and its clock."""

import os
import random
import sqlite3
import time
from collections.abc import Iterator
from contextlib import contextmanager

import store_pb2 as pb
from errors import ProtocolError, not_applied, unknown

FORMAT = 1


class Database:
    """One connection to the file. All calls must come from one thread."""

    def __init__(self, path: str, create: bool, strategy: str, schema: list[str]):
        """Open the file. If it is new and create is true, execute the statements of schema."""
        self.path = path
        # The time.monotonic value at which the current call stops waiting for locks. Opening
        # may take long, because many processes may open the file concurrently.
        self.deadline = time.monotonic() + 20

        is_missing = not os.path.exists(path) or os.path.getsize(path) == 0
        if is_missing and not create:
            raise self._missing()

        # isolation_level=None stops the sqlite3 module from starting transactions implicitly.
        # timeout=0 disables SQLite's busy handler, whose delay grows to 100 ms and so starves
        # the process that has waited longest. See _retry_while_busy.
        self.connection = sqlite3.connect(path, timeout=0, isolation_level=None)
        self.connection.row_factory = sqlite3.Row
        self.execute = self.connection.execute
        try:
            # A grant must be durable before the response is sent.
            self._retry_while_busy("PRAGMA synchronous = EXTRA")
            with self.write():
                self._prepare_format(create, strategy, schema)
                # The settings that safety depends on.
                self.settings = {name: str(self.execute(f"PRAGMA {name}").fetchone()[0]) for name in ("journal_mode", "synchronous")}
        except BaseException:
            self.close()
            raise

    def _prepare_format(self, create: bool, strategy: str, schema: list[str]) -> None:
        if self.execute("SELECT 1 FROM sqlite_master WHERE name = 'meta'").fetchone():
            self._check_format(strategy)
            return
        if not create:
            raise self._missing()

        self.execute("CREATE TABLE meta (key TEXT PRIMARY KEY, value)")
        self.execute("INSERT INTO meta (key, value) VALUES ('format', ?), ('strategy', ?)", (FORMAT, strategy))
        for statement in schema:
            self.execute(statement)

    def _check_format(self, strategy: str) -> None:
        meta = dict(self.execute("SELECT key, value FROM meta"))
        if meta["format"] > FORMAT:
            message = f"the file has format {meta['format']}, but this version supports only formats up to {FORMAT}: upgrade this instance"
            raise ProtocolError(pb.ERROR_CLASS_STORE_FORMAT, message)

        # The strategies use different tables, so on one file each would grant every slot.
        stored = meta.get("strategy", "claim-only")  # version 0.1 recorded no strategy
        if stored != strategy:
            raise not_applied(f"unsuitable store: {self.path!r} was created with strategy={stored}, not {strategy}; set strategy={stored}, or use another file")

    def _missing(self) -> ProtocolError:
        # The commands recognize a missing store by the text "create=false".
        return not_applied(f"there is no store at {self.path!r}, and create=false forbids creating it")

    def close(self) -> None:
        self.connection.close()

    @contextmanager
    def read(self) -> Iterator[None]:
        """Run the queries of the block on one consistent state of the file."""
        with self._transaction("BEGIN"):
            self._retry_while_busy("SELECT count(*) FROM meta")  # the first query takes the read lock
            yield

    @contextmanager
    def write(self) -> Iterator[None]:
        """Run the block with the file's write lock, and commit it with one disk sync."""
        with self._transaction("BEGIN IMMEDIATE"):
            yield
            try:
                self._retry_while_busy("COMMIT")
            except sqlite3.Error as e:
                if is_busy(e):  # a reader blocked the commit, so nothing was written
                    raise
                raise unknown(f"committing to {self.path!r}: {e}") from e  # R-ERROR-3

    @contextmanager
    def _transaction(self, begin: str) -> Iterator[None]:
        """Roll back whatever the block does not commit, and report its failure as not applied."""
        if time.monotonic() > self.deadline:
            raise not_applied("the call's deadline passed before the request was applied")

        try:
            self._retry_while_busy(begin)
            yield
        except ProtocolError:
            raise
        except Exception as e:
            raise not_applied(f"using {self.path!r}: {type(e).__name__}: {e}") from e
        finally:
            self.connection.rollback()

    def _retry_while_busy(self, statement: str) -> None:
        """Execute statement, retrying on SQLITE_BUSY. The delays are short and random to be
        fair to all processes, each of which holds the lock for only a few milliseconds."""
        while True:
            try:
                self.execute(statement).fetchall()
                return
            except sqlite3.Error as e:
                if not is_busy(e) or time.monotonic() > self.deadline:
                    raise
            time.sleep(random.uniform(0.0005, 0.005))


def is_busy(e: sqlite3.Error) -> bool:
    return getattr(e, "sqlite_errorcode", 0) & 0xFF == sqlite3.SQLITE_BUSY


def now_ms() -> int:
    """Return the store's time. For SQLite, that is the host's clock."""
    return time.time_ns() // 1_000_000
