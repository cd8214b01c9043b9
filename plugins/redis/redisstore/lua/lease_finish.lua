-- Ends or releases an attempt. The result depends only on the attempt's own record,
-- not on later attempts. Allowed when the server is out of memory.
--
-- ARGV: slot, token, outcome, error. Returns: "recorded" or "lost", now.

local run, recorded
for i = 1, #runs do
  if runs[i].slot == ARGV[1] then run = runs[i] end
end
if run and run.open and run.token == ARGV[2] then
  recorded = true
  detail(run)
  run.rest = finished(run.rest, ARGV[3], ARGV[4]) or damaged('runs')
  run.open, run.from, changed = false, nil, true
  if ARGV[3] == 'released' then
    run.counted = format_int(run.counted - 1)
  else
    run.over, history = true, string.match(schedule, '^%d+')
  end
else
  local attempts = run and detail(run).attempt .. ' ' .. run.token .. ' ' .. run.rest or redis.call('ZRANGEBYSCORE', KEYS[2], ARGV[1], ARGV[1])[1]
  for of, status in string.gmatch('\n' .. (attempts or ''), '\n%d+ (%d+) %S+ %S+ %S+ (%S+)') do
    if of == ARGV[2] then recorded = status == ARGV[3] end
  end
end
local answer = (recorded and 'recorded ' or 'lost ') .. now_text
