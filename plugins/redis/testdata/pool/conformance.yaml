# The default variant of the redis plugin, on a client that the service owns.
containers:
  redis:
    image: redis-8.8
    disk: {preload: true}
    port: 6379
    command: [redis-server, --bind, 0.0.0.0, --protected-mode, "no", --appendonly, "yes", --appendfsync, always, --maxclients, "500"]
    ready: Ready to accept connections
    space:
      take: [redis-cli, -e, config, set, maxmemory, "1"]
      give: [redis-cli, -e, config, set, maxmemory, "0"]
    connections: {idle: 500}

variants:
  default: # tier: nightly
    kind: lease
    config: {url: "redis://${redis}", strategy: lease}
    tamper: [../../tamper]
    clear: true
    damage: true
