version: 2
updates:
  # The root module's requirements are a floor for every service, so only an advisory raises them; see
  # decision 16 in docs/internals/decisions.md. The limit of 0 does not apply to security updates.
  #
  # These nested modules repeat the root module's requirements as indirect ones, which Dependabot
  # skips by default. They stay tidy only if one pull request raises a version in all of them.
  - package-ecosystem: gomod
    directories:
      - /
      - /bench
      - /examples/mongodb
      - /examples/mybackend
      - /examples/telemetry
      - /status/browsertest
    allow:
      - dependency-type: all
    schedule:
      interval: weekly
    open-pull-requests-limit: 0
    groups:
      go-modules:
        applies-to: security-updates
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
