-- Writes the changes that earlier parts recorded in these variables, and returns answer.
--
--   changed   whether to write the runs. A run whose "from" offset is nil was modified
--             and is encoded again. A run marked "over" moves to the history.
--   state     the new value of the field "state", if it changed
--   history   if set, the number of ended runs to keep
--   replaced  the claim id of an attempt that was taken over
--   granted   the claim id of a newly granted attempt

local all, last = {}
for i = 1, changed and #runs or 0 do
  local run = runs[i]
  if run.from and not run.over then
    all[#all + 1] = string.sub(text, run.from, run.to)
  else
    local rest = run.rest
    if run.over then
      redis.call('ZADD', KEYS[2], run.slot, run.attempt .. ' ' .. run.token .. ' ' .. rest)
      set_owner(run.id, false)
    end
    if not run.over or run.token == token then
      if run.id then rest = run.skip .. ' ' .. run.max .. ' ' .. run.counted .. ' ' .. run.id .. ' ' .. run.attempt .. ' ' .. rest end
      rest = run.slot .. ' ' .. run.lease_end .. ' ' .. run.lease .. (run.open and ' 1 ' or ' 0 ') .. run.token .. ' ' .. rest .. '\n\n'
      if run.over then last = rest else all[#all + 1] = rest end
    end
  end
end
if history then
  if tonumber(token) <= now + 60000 then
    redis.call('ZREMRANGEBYRANK', KEYS[2], 0, -history - 1) -- the oldest slots go first
  else
    -- The store's clock went back. Slots granted while it was ahead have the highest
    -- scores but are not the newest runs, so trim the lowest tokens first.
    local members, tokens, sorted = redis.call('ZRANGEBYSCORE', KEYS[2], '-inf', '+inf'), {}, {}
    for i = 1, #members do
      tokens[i] = tonumber(string.match(members[i], '^%d+ (%d+)') or 0)
      sorted[i] = tokens[i]
    end
    table.sort(sorted)
    local highest = sorted[#members - history]
    for i = highest and #members or 0, 1, -1 do
      if tokens[i] <= highest then redis.call('ZREMRANGEBYRANK', KEYS[2], i - 1, i - 1) end
    end
  end
end
if last then redis.call('HSET', KEYS[1], 'runs', table.concat(all), 'last', last)
elseif state and changed then redis.call('HSET', KEYS[1], 'state', state, 'runs', table.concat(all))
elseif changed then redis.call('HSET', KEYS[1], 'runs', table.concat(all)) end
if state and (last or not changed) then redis.call('HSET', KEYS[1], 'state', state) end
if replaced then set_owner(replaced, false) end
if granted then set_owner(granted, job) end
return answer
