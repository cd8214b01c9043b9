# How the conformance suite runs this plugin; see docs/backends/conformance-suite.md in the anarchon repository.
program: plugin.py
variants:
  default:
    kind: claim-only
    config:
      path: ${tmp}/store.db
      keep: 200 # small enough for the suite to reach the end of the memory window
    fresh:
      path: ${tmp}/${fresh}.db
    tamper: [./tamper.py]
  lease:
    kind: lease
    config:
      path: ${tmp}/store.db
      strategy: lease
    fresh:
      path: ${tmp}/${fresh}.db
    tamper: [./tamper.py]
    damage: true
    small:
      path: ${small}/store.db
