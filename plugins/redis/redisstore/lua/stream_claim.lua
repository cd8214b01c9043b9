-- Strategy stream-id: a claim adds a stream entry with the slot as its ID. A stream accepts
-- only increasing IDs and remembers the highest one even after its entries are trimmed.
-- ARGV[8]: maxFuture. It applies in addition to the claim's MaxEarly, because one slot from
-- a fast clock would block all earlier slots.
-- ARGV[9]: " =schedule", plus " hand" for a manual run; stored with the run.

local run = find(slot)
if run then return taken(run) end

local last = redis.call('XREVRANGE', KEYS[3], '+', '-', 'COUNT', 1)[1]
local newest = last and tonumber(string.match(last[1], '^%d+'))
if newest and at <= newest then
    -- A slot in the retained range has no record, so it was never granted. A slot in the
    -- trimmed range may have been granted.
  local trimmed = tonumber(redis.call('HGET', KEYS[1], 'trimmed') or '-1')
  if at == newest or at <= trimmed then return answer('finished', '') end
  return answer('superseded', format_int(newest))
end
local refused = refuse()
if refused then return refused end
if at - now > tonumber(ARGV[8]) then return answer('early', format_int(at - now)) end

local added = redis.pcall('XADD', KEYS[3], slot .. '-1', 'claim', id)
if added.err then
  -- Entries were deleted manually, but the stream remembers its highest ID.
  if string.find(added.err, 'equal or smaller', 1, true) then return answer('finished', '') end
  return added
end
planned = ARGV[9]
local won = grant()
-- Keep at least 10 records even if the history is shorter, so that a claim that is resent
-- after a lost reply still finds its grant when newer slots have been granted.
local keep = math.max(tonumber((string.match(ARGV[7], '^%d+'))), 10)
local over = redis.call('XLEN', KEYS[3]) - keep
local gone = {}
if over > 0 then
  for i, entry in ipairs(redis.call('XRANGE', KEYS[3], '-', '+', 'COUNT', over)) do
    gone[i] = string.match(entry[1], '^%d+')
  end
  redis.call('XTRIM', KEYS[3], 'MAXLEN', '=', keep)
  redis.call('HSET', KEYS[1], 'trimmed', gone[#gone])
end
forget(gone, 0)
return won
