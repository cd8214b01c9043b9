-- Renews the lease of an open attempt. An expired lease is renewed too, as long as the
-- run has not been taken over. Allowed when the server is out of memory, so that
-- running jobs can continue.
--
-- ARGV: slot, token, lease. Returns: "renewed" or "lost", now.

local answer = 'lost ' .. now_text
for i = 1, #runs do
  local run = runs[i]
  if run.slot == ARGV[1] and run.open and run.token == ARGV[2] then
    -- Never shorten a lease. If more time remains than was requested, store the
    -- remainder as the lease length, or lease.lua would clamp it on the next call.
    answer = 'renewed ' .. now_text
    run.from, changed = nil, true
    if run.ends <= now + ARGV[3] then
      run.lease_end, run.lease = format_int(now + ARGV[3]), ARGV[3]
    else
      run.lease = format_int(run.ends - now)
    end
  end
end
