// Converts times to the browser's time zone, updates relative times, and polls for changes.
// Without JavaScript the page shows the same data in UTC, as of the time it was loaded.
"use strict";
(() => {
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const clock = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23", timeZoneName: "short" });
  const day = new Intl.DateTimeFormat(undefined, { weekday: "short", day: "numeric", month: "short" });
  const date = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short", year: "numeric" });
  const whole = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" });
  let ahead = Number(document.body.dataset.now) - Date.now(); // how far the store's clock is ahead of the browser's
  const now = () => Date.now() + ahead;

  const span = (ms) => { // same format as on the server
    const s = Math.round(ms / 1000), parts = [[86400, "d"], [3600, "h"], [60, "m"], [1, "s"]];
    const i = Math.min(3, parts.findIndex(([n]) => s >= n) & 3), [n, unit] = parts[i], [less, small] = parts[i + 1] || [0, ""];
    const rest = less && (i < 2 || s < 600) ? Math.floor((s % n) / less) : 0;
    return Math.floor(s / n) + unit + (rest ? rest + small : "");
  };

  const tick = () => {
    const at = now();
    for (const e of document.querySelectorAll("[data-rel]")) {
      const by = Number(e.dataset.rel) - at;
      e.textContent = by >= 0 ? "in " + span(by) : span(-by) + " ago";
    }
    for (const e of document.querySelectorAll("[data-since]")) e.textContent = span(Math.max(0, at - Number(e.dataset.since)));
  };

  const localise = (root) => {
    const today = new Date(now());
    const dayOf = (at) => date.format(at) === date.format(today) ? "" : (Math.abs(at - today) < 180 * 864e5 ? day : date).format(at) + " ";
    for (const e of root.querySelectorAll("time")) {
      const at = new Date(e.dateTime);
      e.title = whole.format(at);
      e.textContent = dayOf(at) + clock.format(at);
    }
    for (const e of root.querySelectorAll(".bars i")) {
      e.title = e.title.replace(/^([\d-]+) ([\d:]+) UTC/, (_, date, time) => whole.format(new Date(date + "T" + time + "Z")));
    }
  };

  // Only the sections that changed are replaced, which preserves expanded details, text
  // selection and keyboard focus.
  const sent = new Map();
  const live = (root) => root.querySelectorAll("[data-live]");
  for (const e of live(document)) sent.set(e.id, e.innerHTML);

  const replace = (e, html) => {
    const open = new Map([...e.querySelectorAll("details[id]")].map((d) => [d.id, d.open]));
    const at = document.activeElement, path = e.contains(at) ? at.id || at.getAttribute("href") : "";
    const scrolled = e.scrollLeft;
    e.innerHTML = html;
    for (const d of e.querySelectorAll("details[id]")) if (open.has(d.id)) d.open = open.get(d.id);
    if (path) [...e.querySelectorAll("a,summary,button")].find((x) => x.id === path || x.getAttribute("href") === path)?.focus({ preventScroll: true });
    e.scrollLeft = scrolled;
    localise(e);
    if (e.querySelector("input")) e.removeAttribute("data-live"); // stop updating, so that user input is not overwritten
  };

  const state = document.getElementById("live");
  const loggedOut = "You may have been logged out: reload this page";
  let tag = "", failed = 0;
  const refresh = async () => {
    const answer = await fetch(location.href, { headers: tag ? { "If-None-Match": tag } : {}, cache: "no-store", signal: AbortSignal.timeout(15000) });
    const ours = answer.headers.has("Store-Time"); // otherwise a proxy or login page responded
    if (answer.status === 401 || answer.status === 403 || (answer.ok && !ours)) throw loggedOut;
    if (!answer.ok && answer.status !== 304) throw answer.statusText;
    ahead = Number(answer.headers.get("Store-Time")) - Date.now();
    tag = answer.headers.get("ETag") || "";
    if (answer.status === 304) return;
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    const selected = getSelection();
    for (const e of live(document)) {
      const html = page.getElementById(e.id)?.innerHTML ?? "";
      if (html === sent.get(e.id) || (!selected.isCollapsed && selected.containsNode(e, true))) continue;
      sent.set(e.id, html);
      replace(e, html);
    }
  };
  const poll = async () => {
    if (!document.hidden) {
      try {
        await refresh();
        failed = 0;
        state.textContent = "Live";
      } catch (why) {
        failed++;
        state.textContent = why === loggedOut ? why : "The service is not responding; retrying";
      }
      state.className = failed ? "warn" : "";
      tick();
    }
    setTimeout(poll, Math.min(2000 * 2 ** failed, 30000));
  };

  const here = new URL(location);
  if (here.searchParams.has("done")) { // do not repeat the confirmation on reload
    here.searchParams.delete("done");
    history.replaceState(null, "", here);
  }
  document.getElementById("zone").textContent = zone;
  state.hidden = false;
  localise(document);
  tick();
  setInterval(tick, 1000);
  document.addEventListener("visibilitychange", () => document.hidden || refresh().then(tick, () => {}));
  document.getElementById("order")?.addEventListener("change", (e) => e.target.form.requestSubmit());
  if (live(document).length) setTimeout(poll, 1000);
})();
