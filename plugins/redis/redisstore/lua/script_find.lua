-- Strategy script: replaces find_run with a function that ignores runs that ended at least a window
-- ago.
--
-- Uses:    now, find_run
-- Sets:    window_ms
-- Defines: find_run

window_ms = tonumber(ARGV[#ARGV]) -- the last argument in all scripts of this strategy

local find_stored_run = find_run
local function find_run(slot)
  local run = find_stored_run(slot)
  if not run then return end

  local age_ms = now - math.max(run.started_ms, run.ended_ms)
  if run.status == 'running' or age_ms < window_ms then return run end
end
