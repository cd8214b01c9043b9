-- Runs several items of a batch in one script call. The function step evaluates each item
-- in order, with KEYS and ARGV set to that item's values. An error fails only its own item.
-- No other command runs between the items, and all of them see the same time.
--
-- KEYS: the keys of all items, concatenated. ARGV: the number of items, then their arguments.

local items, keys, words = tonumber(ARGV[1]), KEYS, ARGV
local width = (#words - 1) / items
local KEYS, ARGV = {}, {}
local flush -- optional function that runs once, after all items

local function run_steps(step)
  local answers, keys_per_item = {}, #keys / items
  for i = 0, items - 1 do
    for n = 1, keys_per_item do KEYS[n] = keys[i * keys_per_item + n] end
    for n = 1, width do ARGV[n] = words[i * width + n + 1] end
    local ok, answer = pcall(step)
    if type(answer) == 'table' and answer.err then answer = '-' .. answer.err
    elseif not ok then answer = '-' .. answer end
    answers[i + 1] = answer
  end
  if flush then flush() end
  return answers
end
