-- Continues a scan for control records. The script examines about 1000 keys at most, and may
-- return a few more records than the limit, because SCAN treats its count as a hint.
--
-- KEYS[1]: the namespace's meta key, which selects the Cluster node. ARGV: pattern, limit,
-- replication ID of the server that returned the cursor, cursor.
-- Returns: now, replication ID, next cursor, and per record: key, version, value.

local server = require_primary()
require_permission('SCAN', '0')

-- A cursor is meaningless on another server and after a restart, so start again.
local cursor = server == ARGV[3] and ARGV[4] or '0'
local limit, budget, keys, seen = tonumber(ARGV[2]), 1000, {}, {}
repeat
  local count = math.max(limit - #keys, 16)
  local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1], 'COUNT', count)
  cursor, budget = page[1], budget - count
  for _, key in ipairs(page[2]) do
    if not seen[key] then keys[#keys + 1], seen[key] = key, true end
  end
until cursor == '0' or #keys >= limit or budget <= 0
return append_records({now_text, server, cursor}, keys)
