-- detail parses the rarely needed fields of a run on first use, and returns the run.
local function detail(run)
  if not run.id then
    run.skip, run.max, run.counted, run.id, run.attempt, run.rest = string.match(run.rest, '^([01]) (%d+) (%d+) (%x+) (%d+) (.*)$')
    if not run.id then damaged('runs') end
  end
  return run
end
