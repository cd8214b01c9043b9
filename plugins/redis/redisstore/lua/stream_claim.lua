-- Strategy stream-id: a claim adds a stream entry with the slot as its ID. A stream accepts
-- only increasing IDs and remembers the highest one even after its entries are trimmed.
--
-- Uses:    now, format_int, job_key, order_key, find_run, slot, claim_id, new_size_and_fingerprint,
--          slot_ms, answer, answer_taken, refuse_if_ineligible, grant, forget_slots

local max_future = ARGV[8] -- the option maxFuture, in milliseconds
local schedule_and_marker = ARGV[9] -- " =schedule", plus " hand" for a manual run

-- Keep this many records even if the history is shorter, so that a claim that is resent after a
-- lost reply still finds its grant when newer slots have been granted.
local MIN_RECORDS = 10

local run = find_run(slot)
if run then return answer_taken(run) end

local newest_entry = redis.call('XREVRANGE', order_key, '+', '-', 'COUNT', 1)[1] -- {ID, fields}
local newest_ms = newest_entry and tonumber(string.match(newest_entry[1], '^%d+'))
if newest_ms and slot_ms <= newest_ms then
  -- A slot in the retained range has no record, so it was never granted. A slot in the
  -- trimmed range may have been granted.
  local trimmed_ms = tonumber(redis.call('HGET', job_key, 'trimmed') or '-1')
  if slot_ms == newest_ms or slot_ms <= trimmed_ms then return answer('finished', '') end
  return answer('superseded', format_int(newest_ms))
end

local refusal = refuse_if_ineligible()
if refusal then return refusal end

-- max_future applies in addition to the claim's MaxEarly, because one slot from a fast clock would
-- block all earlier slots.
if slot_ms - now > tonumber(max_future) then return answer('early', format_int(slot_ms - now)) end

local added = redis.pcall('XADD', order_key, slot .. '-1', 'claim', claim_id)
if added.err then
  -- Entries were deleted manually, but the stream remembers its highest ID.
  if string.find(added.err, 'equal or smaller', 1, true) then return answer('finished', '') end
  return added
end
local won = grant(schedule_and_marker)

local history_size = string.match(new_size_and_fingerprint, '^%d+')
local max_entries = math.max(tonumber(history_size), MIN_RECORDS)
local surplus = redis.call('XLEN', order_key) - max_entries

local trimmed_slots = {}
if surplus > 0 then
  for i, entry in ipairs(redis.call('XRANGE', order_key, '-', '+', 'COUNT', surplus)) do
    trimmed_slots[i] = string.match(entry[1], '^%d+')
  end
  redis.call('XTRIM', order_key, 'MAXLEN', '=', max_entries)
  redis.call('HSET', job_key, 'trimmed', trimmed_slots[#trimmed_slots])
end
forget_slots(trimmed_slots, 0)
return won
