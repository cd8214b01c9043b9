-- An attempt is a line of words:
--
--   attempt token started instance reason status ended =error
--
-- followed by "hand" for a manual run. The plugin escapes instance and error, so no word
-- contains a space or newline. Later versions may append words, which are preserved.
-- Slots and tokens remain strings except where they are compared.

-- finished returns rest with the attempt's status, end time and error filled in, or nil if
-- the attempt is not running. rest is the line from "started" on, plus any following text.
local function finished(rest, status, text)
  local head, tail = string.match(rest, '^(%S+ %S+ %S+) running 0 =(.*)$')
  if head then return head .. ' ' .. status .. ' ' .. now_text .. ' =' .. text .. tail end
end
