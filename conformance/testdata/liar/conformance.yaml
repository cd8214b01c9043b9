variants:
  honest:
    kind: lease
    config: {path: "${tmp}/store.db", mood: honest}
  flood:
    kind: lease
    config: {path: "${tmp}/store.db", mood: flood}
  nonsense:
    kind: lease
    config: {path: "${tmp}/store.db", mood: nonsense}
  negative:
    kind: lease
    config: {path: "${tmp}/store.db", mood: negative}
  tokenless:
    kind: lease
    config: {path: "${tmp}/store.db", mood: tokenless}
  huge-error:
    kind: lease
    config: {path: "${tmp}/store.db", mood: huge-error}
  forgets:
    kind: lease
    config: {path: "${tmp}/store.db", mood: forgets}
  no-heartbeat:
    kind: lease
    config: {path: "${tmp}/store.db", mood: no-heartbeat}
  no-history:
    kind: lease
    config: {path: "${tmp}/store.db", mood: no-history}
  renews:
    kind: lease
    config: {path: "${tmp}/store.db", mood: renews}
  own-clock:
    kind: lease
    config: {path: "${tmp}/store.db", mood: own-clock}
  local-time:
    kind: lease
    config: {path: "${tmp}/store.db", mood: local-time}
  short-batches:
    kind: lease
    config: {path: "${tmp}/store.db", mood: short-batches}
  creates:
    kind: lease
    config: {path: "${tmp}/store.db", mood: creates}
    fresh: {path: "${tmp}/${fresh}.db"}
  crashes:
    kind: lease
    config: {path: "${tmp}/store.db", mood: crashes}
