version: 2
updates:
  # Most nested modules depend on the root module, so one pull request updates all of them.
  - package-ecosystem: gomod
    directories:
      - /
      - /bench
      - /examples/mongodb
      - /examples/mybackend
      - /examples/telemetry
      - /status/browsertest
      - /tools/pinned
    schedule:
      interval: weekly
    groups:
      go-modules:
        patterns: ["*"]
    commit-message:
      prefix: deps

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
    commit-message:
      prefix: ci
