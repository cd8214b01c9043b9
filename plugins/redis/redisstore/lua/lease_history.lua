-- Returns the runs of one job at or below a slot, with all their attempts.
--
-- ARGV: slot or +inf, maximum number of ended runs. Returns: now, and per run: slot,
-- attempts. Unfinished runs come first, unordered, followed by ended runs, newest first.

local answer = {now_text}
local highest = tonumber(ARGV[1]) or math.huge
for _, run in ipairs(runs) do
  if tonumber(run.slot) <= highest then
    answer[#answer + 1], answer[#answer + 2] = run.slot, detail(run).attempt .. ' ' .. run.token .. ' ' .. run.rest
  end
end
local members = redis.call('ZREVRANGEBYSCORE', KEYS[2], ARGV[1], '-inf', 'WITHSCORES', 'LIMIT', 0, ARGV[2])
for i = 1, #members, 2 do
  answer[#answer + 1], answer[#answer + 2] = members[i + 1], members[i]
end
return answer
