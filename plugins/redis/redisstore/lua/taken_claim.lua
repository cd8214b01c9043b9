-- Defines the steps of a claim that all claim-only strategies share. The strategy's own part
-- follows, and decides the claim.
--
-- The answer is "verdict now history_size =fingerprint details", with the history size and the
-- fingerprint that were stored before the claim. The details depend on the verdict:
--
--   won          attempt token
--   finished     status, which is empty if it is unknown
--   superseded   newest_slot
--   late, early  milliseconds
--
-- Uses:    now, now_text, format_int, job_key, runs_key, damaged, store_run
-- Defines: slot, claim_id, new_size_and_fingerprint, slot_ms, last_token, answer, answer_taken,
--          refuse_if_ineligible, grant, forget_slots

-- The arguments are in their stored form, and durations are in milliseconds. The strategy's own
-- arguments follow.
local slot = ARGV[1]
local claim_id = ARGV[2]
local after_attempt = ARGV[3] -- the attempt to take over, or "0" for a first attempt
local instance_and_reason = ARGV[4] -- two words
local max_early = ARGV[5]
local late_limit = ARGV[6] -- MaxLate plus store.LateTolerance
local new_size_and_fingerprint = ARGV[7] -- two words: HistorySize, and "=" with the fingerprint

local MAX_LONG_RUNS = 100

local slot_ms = tonumber(slot)

local stored = redis.call('HMGET', job_key, 'state', 'long')
local stored_state = stored[1]
local long_slots = stored[2] or ''

local last_token, size_and_fingerprint, state_tail -- nil before the job's first grant
if stored_state then
  -- (last_token) (history_size =fingerprint) (further words)
  last_token, size_and_fingerprint, state_tail = string.match(stored_state, '^(%d+) (%d+ =%S*)(.*)$')
  if not last_token then damaged(job_key, 'state') end
end

-- answer stores last_token with the claim's history size and fingerprint, and returns the answer.
local function answer(verdict, details)
  if last_token then
    local new_state = last_token .. ' ' .. new_size_and_fingerprint .. (state_tail or '')
    if new_state ~= stored_state then redis.call('HSET', job_key, 'state', new_state) end
  end

  local previous_settings = size_and_fingerprint or '0 ='
  return verdict .. ' ' .. now_text .. ' ' .. previous_settings .. ' ' .. details
end

-- answer_taken returns the answer to a claim for a slot that was already granted.
local function answer_taken(run)
  local is_resend = run.claim_id == claim_id and run.instance == string.match(instance_and_reason, '^%S+')
  if is_resend and run.status == 'running' then
    store_run(slot, run) -- write again, because WAIT covers only the writes of its own connection
    return answer('won', '1 ' .. run.token)
  end
  return answer('finished', run.status)
end

-- refuse_if_ineligible returns the answer to a claim that is too late, too early, or a takeover,
-- which implies that the slot was already granted. It returns nil if the claim may be granted.
local function refuse_if_ineligible()
  if after_attempt ~= '0' then return answer('finished', '') end
  if now - slot_ms > tonumber(late_limit) then return answer('late', format_int(now - slot_ms)) end
  if slot_ms - now > tonumber(max_early) then return answer('early', format_int(slot_ms - now)) end
end

-- grant records the run with a new token, and returns the answer. extra_words end the record, each
-- with a space before it.
local function grant(extra_words)
  if last_token and tonumber(last_token) >= now then
    last_token = format_int(last_token + 1)
  else
    last_token = now_text
  end

  local rest = now_text .. ' ' .. instance_and_reason .. ' running 0 =' .. extra_words
  store_run(slot, {claim_id = claim_id, token = last_token, rest = rest})
  return answer('won', '1 ' .. last_token)
end

-- forget_slots deletes the records of slots that were trimmed from order_key. The record of a
-- running attempt is kept and listed in the field "long", so that the attempt can still finish. It
-- is deleted retention_ms after its end. Attempts of crashed instances never end, so at most
-- MAX_LONG_RUNS records are kept. forget_slots may run after writes and must not fail, so it treats
-- a damaged record as ended.
local function forget_slots(trimmed_slots, retention_ms)
  if long_slots == '' and #trimmed_slots == 0 then return end

  local kept = {}
  local function keep_or_delete(old_slot, keep_for_ms)
    local record = redis.call('HGET', runs_key, old_slot) or ''
    -- claim_id attempt token started instance reason (status) (ended)
    local status, ended = string.match(record, '^%x+ 1 %d+ %d+ %S+ %S+ (%S+) (%d+) ')
    if status and (status == 'running' or now - ended < keep_for_ms) then
      kept[#kept + 1] = old_slot
    else
      redis.call('HDEL', runs_key, old_slot)
    end
  end

  for old_slot in string.gmatch(long_slots, '%S+') do keep_or_delete(old_slot, retention_ms) end
  for _, old_slot in ipairs(trimmed_slots) do keep_or_delete(old_slot, 0) end
  while #kept > MAX_LONG_RUNS do redis.call('HDEL', runs_key, table.remove(kept, 1)) end

  local new_long_slots = table.concat(kept, ' ')
  if new_long_slots ~= long_slots then redis.call('HSET', job_key, 'long', new_long_slots) end
  long_slots = new_long_slots
end
