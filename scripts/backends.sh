#!/usr/bin/env bash
# Makes docs/backends.md and docs/internals/certificates.md of the certificates in
# docs/certificates.
set -euo pipefail
cd "$(dirname "$0")/.."

order="sqlite-default postgres-default mysql-default mysql-mysql redis-default redis-stream-id redis-idmp redis-script nats-lease nats-default rabbitmq-default"
files=()
for c in $order; do files+=("docs/certificates/$c.json"); done
compared=$(go run ./cmd/anarchon conform compare "${files[@]}")
made='<!-- Made by scripts/backends.sh of docs/certificates; make certificates judges anew. -->'

cat >docs/backends.md <<PAGE
$made

# Backends, side by side

What the [conformance suite](internals/conformance-matrix.md) found, on each backend's newest server. \`make test-servers\` checks every other variant as well: older servers, Valkey, Cluster, Sentinel, PgBouncer, a skewed clock. Checks that are missing from a count were skipped; the [certificates](internals/certificates.md) say why, and under which settings each store ran.

RabbitMQ remembers a slot for 5 minutes by default; the suite ran with \`slotTtl\` at 2.

etcd has no plugin: it tells no time. Leases would count by the instances' clocks, and one that is ahead would take runs from those who still run them; etcd's own leases count whole seconds, and anew when a leader changes.

$(sed '/^Checks that did not/,$d' <<<"$compared")
PAGE

cat >docs/internals/certificates.md <<PAGE
$made

# Certificates

The settings of each store as the [conformance suite](conformance-matrix.md) observed them, and what it did not cover there. The whole certificates are [files](../certificates/).

$(sed -n '/^Checks that did not/,$p' <<<"$compared")
PAGE
