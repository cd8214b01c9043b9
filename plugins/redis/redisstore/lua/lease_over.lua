-- ended_status returns the status of an ended run, or nil if it is not in the history.
local function ended_status(slot)
  local member = redis.call('ZRANGEBYSCORE', KEYS[2], slot, slot)[1]
  return member and string.match(member, '^%S+ %S+ %S+ %S+ %S+ (%S+)')
end

-- Fast path, about a third cheaper. Most claims lose: the newest slot has ended, or is the
-- job's only unfinished run, and nothing needs to be written.
if newest == ARGV[1] and schedule == ARGV[9] and not owner[ARGV[2]] then
  local text = stored[2] or ''
  if text == '' then
    -- Try the field "last" first, because it costs a third as much as reading the history.
    local of, status = string.match(redis.call('HGET', KEYS[1], 'last') or '', '^(%S+) %S+ %S+ %S+ %S+ %S+ %S+ %S+ %S+ %S+ %S+ %S+ %S+ (%S+)')
    return 'finished ' .. now_text .. ' ' .. schedule .. ' ' .. (of == newest and status or ended_status(newest) or '')
  end
  local of, ends, lease, id, attempt, holder = string.match(text, '^(%S+) (%d+) (%d+) 1 %d+ [01] %d+ %d+ (%x+) (%d+) %d+ (%S+)')
  local left = of == newest and id ~= ARGV[2] and ends - now or 0
  if left > 0 and left <= tonumber(lease) and string.find(text, '\n\n', 1, true) == #text - 1 then
    return 'running ' .. now_text .. ' ' .. schedule .. ' ' .. attempt .. ' ' .. holder .. ' ' .. format_int(left)
  end
end
