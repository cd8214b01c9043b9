-- Reads the state of one job for the scripts of strategy lease.
--
--   KEYS[1]  hash of the job:
--            state  newest token history =fingerprint, and the words of lease_gap.lua
--            runs   its unfinished runs, each ended by an empty line
--            last   the most recently granted run, once it has ended; same format as runs
--            pause  from until by =why
--   KEYS[2]  sorted set of its ended runs, scored by slot
--
-- prune.lua must delete every field of the hash.

local function damaged(field) error({err = 'DAMAGED key ' .. KEYS[1] .. ', field ' .. field}) end

local stored = redis.call('HMGET', KEYS[1], 'state', 'runs', 'pause')
local newest, token, schedule, later -- later is the offset at which the words of lease_gap.lua begin
if stored[1] then
  newest, token, schedule, later = string.match(stored[1], '^(%-?%d+) (%d+) (%d+ =%S*)()')
  if not newest then damaged('state') end
end
