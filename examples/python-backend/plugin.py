#!/usr/bin/python3
"""A claim-only backend and a lease backend in Python, written from docs/backends/protocol.md alone.

This file handles the process lifecycle: startup, liveness and shutdown ("The plugin
process" on that page). service.py implements the gRPC service.
"""

import asyncio
import json
import os
import signal
import sys

COOKIE = "b7b6fb0d-anarchon-store-plugin"
MAX_MESSAGE = 16 << 20  # bytes, in either direction


def main():
    if os.environ.get("ANARCHON_REMOVE"):
        return "this plugin does not support removing a namespace"
    if os.environ.get("ANARCHON_PLUGIN") != COOKIE:
        return run_command(sys.argv[1:])
    if "1" not in os.environ.get("PLUGIN_PROTOCOL_VERSIONS", "").split(","):
        return f"the host supports protocol versions {os.environ.get('PLUGIN_PROTOCOL_VERSIONS')!r}, but this plugin supports only version 1"
    if os.environ.get("PLUGIN_CLIENT_CERT"):
        return "this plugin does not support mutual TLS; disable it in the service"
    asyncio.run(serve())


def run_command(args):
    """Handle a start from the command line, where there is no host to do the handshake with."""
    import service

    if args == ["--version"]:
        print(service.NAME, service.VERSION)
    elif args == ["describe"]:
        print(json.dumps(service.describe_plugin(), indent=2))
    else:
        return f"{service.NAME} is an anarchon plugin and is meant to be started by a service. Try: plugin.py describe"


async def serve():
    import grpc  # imported late because it is slow to load

    from service import Service

    service = Service()
    server = grpc.aio.server(
        options=[("grpc.max_receive_message_length", MAX_MESSAGE), ("grpc.max_send_message_length", MAX_MESSAGE)]
    )
    server.add_generic_rpc_handlers([service.handlers()])
    socket = os.path.join(os.environ["PLUGIN_UNIX_SOCKET_DIR"], "plugin.sock")
    if server.add_insecure_port("unix:" + socket) == 0:
        sys.exit(f"can't listen on {socket}")
    await server.start()

    # Print the handshake only once the server is listening. It must be the first output
    # on stdout.
    fields = ["1", "1", "unix", socket, "grpc", ""]
    if os.environ.get("PLUGIN_MULTIPLEX_GRPC"):
        fields.append("false")
    print("|".join(fields), flush=True)

    await wait_for_host_exit()
    service.close()
    # Exit directly. On a normal return, asyncio would wait for threads and grpc for calls.
    os._exit(0)


async def wait_for_host_exit():
    """Return when the lifeline pipe closes, because the host closed it or was killed.

    Stop signals sent to the whole process group are ignored, because the host still
    needs the store to hand over its runs. Without a lifeline, signals keep their default
    behaviour, because nothing else would stop this process.
    """
    lifeline = os.environ.get("ANARCHON_LIFELINE_FD")
    if lifeline is None:
        await asyncio.Event().wait()
    for sig in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(sig, signal.SIG_IGN)
    os.set_inheritable(int(lifeline), False)
    await asyncio.get_running_loop().run_in_executor(None, os.read, int(lifeline), 1)


if __name__ == "__main__":
    sys.exit(main())
