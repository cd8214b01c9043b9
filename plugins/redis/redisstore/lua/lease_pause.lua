-- Starts, changes or ends a job's pause. Claims check the pause before rule 8. Allowed
-- when the server is out of memory.
--
-- ARGV: until, by, why. Returns: now, followed by the pause (from, until, by, =why) unless
-- the job has never been paused. An empty "by" marks a pause that was ended.

local from, to, by, why, unknown
if stored[3] then
  from, to, by, why, unknown = string.match(stored[3], '^(%d+) (%d+) (%S*) =(%S*)(.*)$')
  if not from then damaged('pause') end
end
local active = from and by ~= '' and now < tonumber(to)
local since = active and tonumber(from) < now and from or now_text
if tonumber(ARGV[1]) > now then
  from, to, by, why = since, ARGV[1], ARGV[2], ARGV[3]
elseif active then
  if why ~= '' then why = ':%20' .. why end
  from, to, by, why = since, now_text, '', 'paused%20by%20' .. by .. why .. ';%20ended%20by%20' .. ARGV[2]
end
if not from then return now_text end
local pause = from .. ' ' .. to .. ' ' .. by .. ' =' .. why
if pause .. (unknown or '') ~= stored[3] then redis.call('HSET', KEYS[1], 'pause', pause .. (unknown or '')) end
return now_text .. ' ' .. pause
