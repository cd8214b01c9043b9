# How the conformance suite runs this plugin; see docs/backends/conformance-suite.md in the anarchon repository.
variants:
  default:
    kind: lease
    config:
      path: ${tmp}/jobs.db
    fresh:
      path: ${tmp}/${fresh}.db
    small:
      path: ${small}/jobs.db
    tamper: [., tamper] # runs the plugin's own tamper command, which storekit/record provides
    damage: true
