# The same configuration as that of the sqlite plugin.
variants:
  default:
    kind: lease
    config:
      path: ${tmp}/store.db
    fresh:
      path: ${tmp}/${fresh}.db
    tamper: [../../tamper]
    damage: true
    clear: true
    small:
      path: ${small}/store.db
