-- Ends or releases an attempt. The result depends only on the attempt's own record, not on later
-- attempts. Allowed when the server is out of memory.
--
-- The answer is "recorded now" or "lost now".
--
-- Uses:    now_text, format_int, with_outcome, history_key, damaged, size_and_fingerprint, runs,
--          parse_details
-- Sets:    runs_changed, trim_history_to
-- Defines: answer

local slot = ARGV[1]
local token = ARGV[2]
local outcome = ARGV[3] -- becomes the attempt's status
local error_text = ARGV[4]

local run -- the slot's run, if it is unfinished
for i = 1, #runs do
  if runs[i].slot == slot then run = runs[i] end
end
if run then parse_details(run) end

local is_recorded = false
if run and run.is_open and run.token == token then
  run.rest = with_outcome(run.rest, outcome, error_text, run.lease_end) or damaged('runs')
  run.is_open = false
  run.stored_from = nil
  runs_changed = true
  is_recorded = true

  if outcome == 'released' then
    -- The run waits for another instance, and this attempt does not count toward MaxAttempts.
    run.counted = format_int(run.counted - 1)
  else
    run.has_ended = true
    trim_history_to = string.match(size_and_fingerprint, '^%d+')
  end
else
  -- The attempt is not open. If it already has this outcome, the finish is a resend.
  local attempts
  if run then
    attempts = run.attempt .. ' ' .. run.token .. ' ' .. run.rest
  else
    attempts = redis.call('ZRANGEBYSCORE', history_key, slot, slot)[1] or ''
  end

  -- attempt (token) started instance reason (status)
  for attempt_token, status in string.gmatch('\n' .. attempts, '\n%d+ (%d+) %S+ %S+ %S+ (%S+)') do
    if attempt_token == token then is_recorded = status == outcome end
  end
end

local answer = (is_recorded and 'recorded ' or 'lost ') .. now_text
