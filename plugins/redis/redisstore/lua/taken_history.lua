-- Returns the runs of one job below a slot, newest first: those within the history size,
-- plus older ones that are listed in the field "long".
--
-- ARGV: slot or +inf, maximum number of runs. Returns: now, and per run: slot, attempt.

local below, limit = tonumber(ARGV[1]) or math.huge, tonumber(ARGV[2])
local stored = redis.call('HMGET', KEYS[1], 'state', 'long')
local state, long = stored[1], ' ' .. (stored[2] or '') .. ' '
local history = state and tonumber(string.match(state, '^%d+ (%d+)') or damaged(KEYS[1], 'state')) or 0
local slots = {}
for _, field in ipairs(redis.call('HKEYS', KEYS[2])) do
  if string.find(field, '^%-?%d+$') then slots[#slots + 1] = tonumber(field) end
end
table.sort(slots, function(a, b) return a > b end)
local answer, seen = {format_int(now)}, 0
for _, at in ipairs(slots) do
  if #answer > 2 * limit or seen >= history and #long == 2 then break end
  local slot = format_int(at)
  local run = (window or at < below) and find(slot)
  if run or not window then seen = seen + 1 end -- expired records may still exist, but do not count toward the history size
  if run and at < below and (seen <= history or string.find(long, ' ' .. slot .. ' ', 1, true)) then
    answer[#answer + 1], answer[#answer + 2] = slot, '1 ' .. run.token .. ' ' .. run.rest
  end
end
return answer
