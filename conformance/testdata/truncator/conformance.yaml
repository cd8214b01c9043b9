variants:
  default:
    kind: lease
