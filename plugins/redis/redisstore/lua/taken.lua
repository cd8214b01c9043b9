-- Reads and writes the granted slots of one job, for all claim-only strategies.
--
-- The job's hash has these fields:
--
--   state    last_token history_size =fingerprint
--   trimmed  only with strategy stream-id: the highest slot that was trimmed from order_key
--   long     the slots whose records are kept although they were trimmed from order_key
--
-- The record of a run is its claim ID, followed by the line of its only attempt; see attempt.lua.
-- Unknown hash fields and unknown trailing words are preserved.
--
-- Defines: job_key, runs_key, order_key, window_ms, damaged, find_run, store_run

local job_key = KEYS[1] -- the job's hash
local runs_key = KEYS[2] -- hash from slot to the record of its run
local order_key = KEYS[3] -- the slots in grant order: a list or a stream, depending on the strategy

local window_ms -- how long a run is remembered after its end; nil unless script_find.lua sets it

local function damaged(key, field)
  error({err = 'DAMAGED key ' .. key .. ', field ' .. field})
end

-- find_run returns the run of a slot, or nil if the slot has no record. run.rest is the record from
-- "started" on.
local function find_run(slot)
  local record = redis.call('HGET', runs_key, slot)
  if not record then return end

  -- (claim_id) attempt (token) ((started) (instance) reason (status) (ended) further words)
  local claim_id, token, rest, started, instance, status, ended =
    string.match(record, '^(%x+) 1 (%d+) ((%d+) (%S+) %S+ (%S+) (%d+) .*)$')
  if not claim_id then damaged(runs_key, slot) end

  return {
    claim_id = claim_id,
    token = token,
    rest = rest,
    started_ms = tonumber(started),
    instance = instance,
    status = status,
    ended_ms = tonumber(ended),
  }
end

local function store_run(slot, run)
  redis.call('HSET', runs_key, slot, run.claim_id .. ' 1 ' .. run.token .. ' ' .. run.rest)
end
