-- Parses the job's unfinished runs for the scripts of strategy lease.
--
-- An unfinished run is stored as a header, the line of its last attempt from "started"
-- on (see attempt.lua), and then the lines of earlier attempts, newest first:
--
--   slot end lease open token skip max counted id attempt started ...
--
-- An ended run is stored as just the lines of its attempts. A script reads and decides
-- first and writes last (lease_write.lua), so an error leaves no partial update.
-- Unknown hash fields and unknown trailing words are preserved.
--
-- The scripts define few functions, because creating one costs more than calling it.

local runs = {}
local changed = false -- whether runs must be written back
local state, history, replaced, granted -- see lease_write.lua

local text, from = stored[2] or '', 1
while from <= #text do
  local slot, lease_end, lease, open, of, rest = string.match(text, '^(%-?%d+) (%d+) (%d+) ([01]) (%d+) ()', from)
  local stop = string.find(text, '\n\n', from, true)
  if not slot or not stop then damaged('runs') end
  local ends, stays = tonumber(lease_end), from
  if open == '1' and ends > now + lease then
    -- The store's clock went back. Clamp the lease, or the run of a crashed instance
    -- could not be taken over until the clock caught up.
    ends, stays, changed = now + lease, nil, true
    lease_end = format_int(ends)
  end
  runs[#runs + 1] = {
    slot = slot, lease_end = lease_end, ends = ends, lease = lease, open = open == '1', live = open == '1' and now < ends, token = of,
    rest = string.sub(text, rest, stop - 1), from = stays, to = stop + 1,
  }
  from = stop + 2
end
