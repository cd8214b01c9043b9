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
    ignore: # the NATS server decides these, because it may not compile with newer ones
      - dependency-name: github.com/antithesishq/antithesis-sdk-go
      - dependency-name: github.com/nats-io/nkeys
      - dependency-name: github.com/nats-io/jwt/v2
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
