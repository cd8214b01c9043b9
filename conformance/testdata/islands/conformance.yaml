variants:
  good:
    kind: lease
  hang:
    config: {mood: hang}
  panic:
    config: {mood: panic}
  exit:
    config: {mood: exit}
  wrong-kind:
    kind: claim-only
  no-clock:
    inapplicable: {clock: each process has its own store}
