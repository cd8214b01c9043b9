-- Returns the unfinished runs of one job. It writes only if the store's clock went back,
-- in which case lease.lua clamps the leases.
--
-- Returns: now, newest slot, and per run: slot, attempt, token, open (0 or 1), lease end,
-- number of counted attempts, and the attempt's line from "started" on.

local answer = {now_text, latest or '0'}
for _, run in ipairs(runs) do
  local n = #answer
  detail(run)
  answer[n + 1], answer[n + 2], answer[n + 3], answer[n + 4] = run.slot, run.attempt, run.token, run.open and '1' or '0'
  answer[n + 5], answer[n + 6], answer[n + 7] = run.lease_end, run.counted, string.match(run.rest, '^[^\n]*')
end
