version: 2
updates:
  # Version updates raise only direct requirements, and security updates also indirect ones; see
  # decision 16 in docs/internals/decisions.md. Dependabot does not propose a major version that has
  # a new import path.
  #
  # The nested modules repeat the root module's requirements as indirect ones, so run "make tidy" on
  # the pull request.
  - package-ecosystem: gomod
    directories:
      - /
      - /bench
      - /examples/mongodb
      - /examples/mybackend
      - /examples/telemetry
      - /status/browsertest
    ignore: # go.mod gives the reason
      - dependency-name: github.com/nats-io/nkeys
        versions: [">= 1.0.0"]
      - dependency-name: github.com/nats-io/jwt/v2
        versions: [">= 2.10.0"]
    schedule:
      interval: weekly
    groups:
      go-modules:
        patterns: ["*"]
    commit-message:
      prefix: deps

  # go.mod lists a tool's module as indirect too. Tools get their own pull request, because a new
  # linter or code generator can require changes to the source.
  - package-ecosystem: gomod
    directory: /tools/pinned
    allow:
      - dependency-type: all
    schedule:
      interval: weekly
    groups:
      tools:
        patterns: ["*"]
    commit-message:
      prefix: tools

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
    commit-message:
      prefix: ci
