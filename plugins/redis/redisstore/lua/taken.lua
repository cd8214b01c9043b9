-- Reads and writes the granted slots of one job, for all claim-only strategies.
--
--   KEYS[1]  hash of the job:
--            state  last token, history size, =fingerprint
--            trimmed  stream-id: the highest slot whose record was dropped
--            long   slots of runs whose records are kept although they were trimmed from KEYS[3]
--   KEYS[2]  hash of its runs: slot -> claim id, and the line of its attempt
--   KEYS[3]  the slots in grant order: a list or a stream, depending on the strategy
--
-- Unknown hash fields and unknown trailing words are preserved.

local window -- how long a run is remembered after its end, if the strategy has one

local function damaged(key, field) error({err = 'DAMAGED key ' .. key .. ', field ' .. field}) end

local function find(slot)
  local value = redis.call('HGET', KEYS[2], slot)
  if not value then return end
  local run = {}
  run.id, run.token, run.rest, run.started, run.instance, run.status, run.ended =
    string.match(value, '^(%x+) 1 (%d+) ((%d+) (%S+) %S+ (%S+) (%d+) .*)$')
  if not run.id then damaged(KEYS[2], slot) end
  run.started, run.ended = tonumber(run.started), tonumber(run.ended)
  return run
end

local function store(slot, run)
  redis.call('HSET', KEYS[2], slot, run.id .. ' 1 ' .. run.token .. ' ' .. run.rest)
end
