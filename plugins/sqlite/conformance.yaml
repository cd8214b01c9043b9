# How the conformance suite runs this plugin; see docs/backends/conformance-suite.md.
variants:
  default:
    kind: lease
    config:
      path: ${tmp}/store.db
    fresh:
      path: ${tmp}/${fresh}.db
    tamper: [./tamper]
    damage: true
    clear: true
    small:
      path: ${small}/store.db
