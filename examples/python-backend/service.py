"""The gRPC service of the plugin, which serves either backend. See docs/backends/protocol.md."""

import asyncio
import concurrent.futures
import sqlite3
import time

import grpc

import store_pb2 as pb
import validate
from claim_only import ClaimOnlyStore
from database import FORMAT, Database
from errors import ProtocolError, not_applied, unsupported
from lease_store import LeaseStore

NAME, VERSION = "pythonsqlite", "0.2.0"

STORES = {"claim-only": ClaimOnlyStore, "lease": LeaseStore}  # by the option strategy
PAGE = 1000  # attempts per page; even with the longest error texts, a page fills at most half a gRPC message


class Service:
    """Implements StoreService. Calls that do not need the store, in particular Health, are
    handled on the event loop. All other calls run on one thread, in order of arrival."""

    def __init__(self):
        self.thread = concurrent.futures.ThreadPoolExecutor(max_workers=1)
        self.store = None
        self.description = None

    def handlers(self):
        def method(name, do):
            request, response = getattr(pb, name + "Request"), getattr(pb, name + "Response")
            return grpc.unary_unary_rpc_method_handler(do, request.FromString, response.SerializeToString)

        methods = {
            "Info": self.info, "Configure": self.configure, "Describe": self.describe, "Claim": self.claim,
            "Heartbeat": self.heartbeat, "Finish": self.finish, "Recall": self.recall, "Health": self.health, "Stop": self.stop,
        }  # fmt: skip
        return grpc.method_handlers_generic_handler(
            "anarchon.store.v1.StoreService", {name: method(name, do) for name, do in methods.items()}
        )

    # Lifecycle calls.

    async def info(self, _, context):
        return pb.InfoResponse(name=NAME, version=VERSION, strategies=list(STORES), options=validate.OPTIONS, protocols=[1])

    async def health(self, _, context):
        return pb.HealthResponse(ready=self.store is not None)

    async def configure(self, request, context):
        try:
            options = validate.read_options(request.config)
            await self._on_thread(lambda: self._open(options))
        except ProtocolError as e:
            return pb.ConfigureResponse(error=e.error)
        return pb.ConfigureResponse()

    def _open(self, options):
        strategy = options["strategy"]
        try:
            db = Database(options["path"], options["create"], strategy, STORES[strategy].SCHEMA)
        except sqlite3.Error as e:
            raise not_applied(f"opening {options['path']!r}: {e}; the file must be writable by this user, and its directory must exist")

        self.store = STORES[strategy](db, options)
        self.description = self.store.describe()
        self.description.strategy = strategy
        self.description.product = "SQLite " + sqlite3.sqlite_version
        self.description.settings.extend(pb.Setting(name=name, value=value) for name, value in db.settings.items())
        self.description.format = FORMAT

    async def describe(self, _, context):
        if self.description is None:
            return pb.DescribeResponse(error=not_applied("not configured").error)
        return pb.DescribeResponse(description=self.description)

    async def stop(self, _, context):
        await self._on_thread(self._close)  # queued behind all earlier calls
        return pb.StopResponse()

    # The four verbs.

    async def claim(self, request, context):
        def apply(c):
            validate.check_claim(c)
            return pb.ClaimResult(answer=self.store.claim(c))

        return pb.ClaimResponse(results=await self._batch(context, request.claims, apply, pb.ClaimResult))

    async def heartbeat(self, request, context):
        def apply(h):
            validate.check_heartbeat(h)
            return pb.HeartbeatResult(answer=self.store.heartbeat(h))

        return pb.HeartbeatResponse(results=await self._batch(context, request.heartbeats, apply, pb.HeartbeatResult))

    async def finish(self, request, context):
        def apply(f):
            validate.check_finish(f)
            return pb.FinishResult(answer=self.store.finish(f))

        return pb.FinishResponse(results=await self._batch(context, request.finishes, apply, pb.FinishResult))

    async def recall(self, request, context):
        def apply(r):
            match r.WhichOneof("what"):
                case "unfinished":
                    return pb.RecallResult(unfinished=self._unfinished(r.unfinished))
                case "history":
                    return pb.RecallResult(history=self._history(r.history))
            raise unsupported("this backend recalls only unfinished runs and history")

        return pb.RecallResponse(results=await self._batch(context, request.recalls, apply, pb.RecallResult))

    def _unfinished(self, u):
        for job in u.jobs:
            validate.check_name("job", job)
        return self.store.unfinished(set(u.jobs))

    def _history(self, h):
        validate.check_name("job", h.job)
        validate.check_number("limit", h.limit, 1, 10_000)
        before = validate.read_page(h.page)

        # Read one attempt more than the limit, to find out whether another page follows.
        limit = min(h.limit, PAGE)
        answer = self.store.history(h.job, limit + 1, before)
        if len(answer.attempts) > limit:
            del answer.attempts[limit:]
            answer.next = validate.write_page(answer.attempts[-1])
        return answer

    async def _batch(self, context, items, apply, result_type):
        """Return one result per item, in order. A failed item does not fail the others (R-BATCH-1)."""
        deadline = call_deadline(context)

        def apply_item(item):
            try:
                return apply(item)
            except ProtocolError as e:
                return result_type(error=e.error)

        def apply_batch():
            if self.store is None:
                raise not_applied("the store is not open: not configured yet, or stopped")
            self.store.db.deadline = deadline
            with self.store.batch():
                return [apply_item(item) for item in items]

        try:
            return await self._on_thread(apply_batch)
        except ProtocolError as e:
            return [result_type(error=e.error) for _ in items]

    # The thread that owns the store.

    async def _on_thread(self, do):
        return await asyncio.get_running_loop().run_in_executor(self.thread, do)

    def _close(self):
        if self.store is not None:
            self.store.db.close()
            self.store = None

    def close(self):
        """Close the store if Stop did not, waiting at most 4 seconds."""
        concurrent.futures.wait([self.thread.submit(self._close)], timeout=4)


def call_deadline(context):
    """Return a time.monotonic deadline slightly before the host's, so that the host still
    receives the error that says that nothing was written."""
    remaining = context.time_remaining()
    return time.monotonic() + 0.9 * (60 if remaining is None else remaining)


def describe_plugin():
    """Return the Info response in the form that the describe command prints."""
    types = {pb.OPTION_TYPE_STRING: "string", pb.OPTION_TYPE_INT: "int", pb.OPTION_TYPE_BOOL: "bool"}
    options = [{"name": o.name, "type": types[o.type], "required": o.required, "default": o.default, "enum": list(o.enum), "help": o.help} for o in validate.OPTIONS]
    return {"name": NAME, "version": VERSION, "strategies": list(STORES), "options": options, "protocols": [1]}
