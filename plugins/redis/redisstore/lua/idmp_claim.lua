-- Strategy idmp: a claim adds a stream entry with the slot as its idempotency ID. For a
-- duplicate ID, XADD returns the original entry, whose claim ID identifies the winner.
--
-- If the stream has other settings and cannot adopt the claim's, the answer is one of these:
--
--   drift stored_duration stored_size order_key duration max_size
--   growing stored_duration stored_size wait_ms
--
-- Uses:    now, format_int, runs_key, order_key, find_run, slot, claim_id, new_size_and_fingerprint,
--          last_token, answer, answer_taken, refuse_if_ineligible, grant, forget_slots

local duration = ARGV[8] -- IDMP-DURATION, in seconds
local max_size = ARGV[9] -- IDMP-MAXSIZE

-- Indexes into a stream entry, which is {ID, {'slot', slot, 'claim', claim_id}}.
local FIELDS = 2
local SLOT_VALUE = 2
local CLAIM_VALUE = 4

local duration_ms = duration * 1000

local run = find_run(slot)
if run and (run.claim_id == claim_id or run.status == 'running') then return answer_taken(run) end

if not run or now - run.started_ms >= duration_ms then
  local refusal = refuse_if_ineligible()
  if refusal then return refusal end
end

-- XCFGSET clears the remembered IDs, so it runs only while no instance needs any of them: before
-- the job's first grant, or when its last grant is older than both the old and the new window.
local info = redis.pcall('XINFO', 'STREAM', order_key)
if info.err then
  local placeholder_id = redis.call('XADD', order_key, '*', 'settings', '') -- creates the stream
  redis.call('XCFGSET', order_key, 'IDMP-DURATION', duration, 'IDMP-MAXSIZE', max_size)
  redis.call('XDEL', order_key, placeholder_id)
else
  local stream = {}
  for i = 1, #info, 2 do stream[info[i]] = info[i + 1] end
  local stored_duration = stream['idmp-duration']
  local stored_size = stream['idmp-maxsize']

  -- Never reduce a setting, because another instance may rely on the larger value.
  if stored_duration > tonumber(duration) or stored_size > tonumber(max_size) then
    return table.concat({'drift', stored_duration, stored_size, order_key, duration, max_size}, ' ')
  end

  if stored_duration < tonumber(duration) or stored_size < tonumber(max_size) then
    -- A token is never below the time of its grant.
    local last_grant = last_token or string.match(stream['last-generated-id'], '^%d+')
    local wait_ms = last_grant + duration_ms - now
    if wait_ms > 0 then
      return table.concat({'growing', stored_duration, stored_size, format_int(wait_ms)}, ' ')
    end
    redis.call('XCFGSET', order_key, 'IDMP-DURATION', duration, 'IDMP-MAXSIZE', max_size)
  end
end

local winner_id = redis.call('XADD', order_key, 'IDMP', 'claims', slot, '*', 'slot', slot, 'claim', claim_id)
local winner = redis.call('XRANGE', order_key, winner_id, winner_id)[1]
if not winner or winner[FIELDS][CLAIM_VALUE] ~= claim_id then
  return answer('finished', run and run.status or '')
end
local won = grant('')

-- Keep each entry for as long as the server may remember its idempotency ID.
local history_size = string.match(new_size_and_fingerprint, '^%d+')
local max_entries = math.max(tonumber(history_size), tonumber(max_size))
local surplus = redis.call('XLEN', order_key) - max_entries

local trimmed_slots = {}
if surplus > 0 then
  for _, entry in ipairs(redis.call('XRANGE', order_key, '-', '+', 'COUNT', surplus)) do
    -- Avoid find_run, because a damaged record must not raise an error after the grant.
    local old_slot = entry[FIELDS][SLOT_VALUE]
    local record = redis.call('HGET', runs_key, old_slot) or ''
    local recorded_claim_id = string.match(record, '^(%x+) 1 ')

    local was_granted_again = recorded_claim_id and recorded_claim_id ~= entry[FIELDS][CLAIM_VALUE]
    if not was_granted_again then trimmed_slots[#trimmed_slots + 1] = old_slot end
  end
  redis.call('XTRIM', order_key, 'MAXLEN', '=', max_entries)
end
forget_slots(trimmed_slots, 0)
return won
