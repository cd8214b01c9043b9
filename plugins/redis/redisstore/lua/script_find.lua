-- Wraps find to ignore runs that ended more than a window ago. The window is the last
-- element of ARGV in all scripts of strategy script.

window = tonumber(ARGV[#ARGV])
local recorded = find
local function find(slot)
  local run = recorded(slot)
  if run and (run.status == 'running' or now - math.max(run.started, run.ended) < window) then return run end
end
