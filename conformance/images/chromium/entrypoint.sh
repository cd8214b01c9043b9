#!/bin/sh
# Chromium accepts remote debugging only on loopback, so port 9222 is forwarded there. Its
# sandbox is off because it needs privileges that a container lacks; the container isolates it.
set -eu
socat TCP-LISTEN:9222,fork,reuseaddr TCP:127.0.0.1:9223 &
exec chromium-headless-shell --no-sandbox --remote-debugging-port=9223 --disable-dev-shm-usage --disable-background-networking --disable-component-update --no-first-run
