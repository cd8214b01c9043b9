# How the conformance suite runs this plugin; see docs/backends/conformance-suite.md in the anarchon repository.
containers:
  db:
    image: redis-8.8
    port: 6379
    command: [redis-server, --bind, 0.0.0.0, --protected-mode, "no", --appendonly, "yes", --appendfsync, always]
    ready: Ready to accept connections
variants:
  default:
    kind: claim-only
    config:
      url: redis://${db}
      window: 90s # short enough for a run to observe it to its end
