-- Deletes jobs with their history and control records; Job.Keep in core/rules defines the
-- condition. All checks precede the first write, so an error deletes nothing. Allowed when the
-- server is out of memory, because it frees memory.
--
-- The script empties the keys instead of calling UNLINK, so that it needs no permission beyond
-- those for running jobs. The server deletes a key that is empty. A job that may be deleted has
-- no entry in the index of unfinished runs.
--
-- KEYS, per job: its hash and its history (see lease_state.lua), and its control record.
-- ARGV: before, the number of deleted runs after which the script stops, and per job the version
-- and the value of the record. An empty version means that no record is to be deleted.
-- Returns: now, and a store.KeepReason or 0 for each job up to the stop. If before is in the
-- future, it returns only now.

local before, budget = tonumber(ARGV[1]), tonumber(ARGV[2])
if before > now then return {now_text} end

local function keep_reason(job, history, record, version, value)
  require_permission('HDEL', job, 'state')
  require_permission('ZREMRANGEBYRANK', history, 0, -1)
  redis.call('ZREVRANGEBYSCORE', history, '-inf', '+inf') -- fail on WRONGTYPE; the range is empty
  local function damaged(field) error({err = 'DAMAGED key ' .. job .. ', field ' .. field}) end

  local state, runs, pause = unpack(redis.call('HMGET', job, 'state', 'runs', 'pause'))
  if runs and runs ~= '' then return '1' end
  if pause then
    local till, by = string.match(pause, '^%d+ (%d+) (%S*) =')
    if not till then damaged('pause') end
    if by ~= '' and now < tonumber(till) then return '2' end
  end
  if state then
    local newest, token = string.match(state, '^(%-?%d+) (%d+) ')
    if not newest then damaged('state') end
    if tonumber(newest) >= before or tonumber(token) >= before then return '3' end
  end
  if version ~= '' then
    require_permission('HDEL', record, 'version')
    local stored_version, stored_value = read_record(record, redis.call)
    if stored_value and (stored_version ~= version or stored_value ~= value) then return '4' end
  end
  return '0'
end

local reasons = {}
for i = 1, #KEYS / 3 do
  reasons[i] = keep_reason(KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i], ARGV[2 * i + 1], ARGV[2 * i + 2])
end

local answer = {now_text}
for i, reason in ipairs(reasons) do
  answer[i + 1] = reason
  if reason == '0' then
    redis.call('HDEL', KEYS[3 * i - 2], 'state', 'runs', 'last', 'pause')
    budget = budget - redis.call('ZREMRANGEBYRANK', KEYS[3 * i - 1], 0, -1)
    if ARGV[2 * i + 1] ~= '' then redis.call('HDEL', KEYS[3 * i], 'version', 'value') end
    if budget <= 0 then break end
  end
end
return answer
