-- Adds the outcome to the record of a run. Allowed when the server is out of memory.
--
-- The answer is "recorded now" or "lost now".
--
-- Uses:    now_text, with_outcome, find_run, store_run

local slot = ARGV[1]
local token = ARGV[2]
local outcome = ARGV[3]
local error_text = ARGV[4]

local run = find_run(slot)
if not run or run.token ~= token then return 'lost ' .. now_text end

if run.status == 'running' then
  run.rest = with_outcome(run.rest, outcome, error_text)
  store_run(slot, run)
  return 'recorded ' .. now_text
end

local is_resend = run.status == outcome
return (is_resend and 'recorded ' or 'lost ') .. now_text
