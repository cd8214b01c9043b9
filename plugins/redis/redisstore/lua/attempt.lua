-- Edits the line of an attempt, which all strategies store as these words:
--
--   attempt token started instance reason status ended =error
--
-- The word "hand" follows for a manual run, and "expired:TIME" if the lease had expired when the
-- attempt ended. The plugin escapes instance and error, so no word contains a space or newline.
--
-- Uses:    now, now_text
-- Defines: with_outcome

-- with_outcome returns rest with the attempt's status, end time and error filled in, or nil if
-- the attempt is not running. rest is the line from "started" on, plus any following lines.
-- lease_end is nil for a claim-only strategy.
local function with_outcome(rest, status, error_text, lease_end)
  local head, further_words, further_lines =
    string.match(rest, '^(%S+ %S+ %S+) running 0 =([^\n]*)(.*)$')
  if not head then return nil end

  if lease_end and tonumber(lease_end) < now then
    further_words = further_words .. ' expired:' .. lease_end
  end
  return head .. ' ' .. status .. ' ' .. now_text .. ' =' .. error_text .. further_words .. further_lines
end
