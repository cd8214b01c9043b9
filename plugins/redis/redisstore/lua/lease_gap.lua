-- If the store's clock was ahead and has been corrected, the job's newest slot is in the
-- future and would supersede every claim. To keep the job running, claims are allowed in
-- gaps, which are ranges in which no slot was granted. core/rules defines the rule.
--
-- The field "state" continues after the words listed in lease_state.lua:
--
--   granted from to from to =schedule =from,to,...
--
-- granted is the token of the grant that wrote these words, and schedule belongs to that
-- grant. Each from-to pair is a gap between two slots; "0 0" means no gap. The last word
-- lists older gaps. Versions that support only two gaps preserve the last word, and the
-- first release preserves all of these words.

-- edges holds the from-to pairs, oldest first. unknown holds words added by later versions.
local edges, unknown
local function gaps()
  edges, unknown = {}, ''
  if not later or later > #stored[1] then return end
  local from1, to1, from2, to2, rest = string.match(stored[1], '^ %d+ (%-?%d+) (%-?%d+) (%-?%d+) (%-?%d+) =%S*()', later)
  if not rest then damaged('state') end
  if rest <= #stored[1] then
    local older, after = string.match(stored[1], '^ =([%d,%-]*)()', rest)
    if not older then damaged('state') end
    for edge in string.gmatch(older, '[^,]+') do edges[#edges + 1] = edge end
    unknown = string.sub(stored[1], after)
  end
  if from1 ~= to1 then edges[#edges + 1], edges[#edges + 2] = from1, to1 end
  if from2 ~= to2 then edges[#edges + 1], edges[#edges + 2] = from2, to2 end
end

-- latest is the newest granted slot that applies to this claim, or to the current time
-- for a recall. If a gap determined latest, gap is the index of its end in edges.
local at = tonumber(ARGV[1] or now)
local latest, gap = newest
if newest and tonumber(token) > now + 60000 then
  gaps()
  for i = 2, #edges, 2 do
    if math.max(at, now) < tonumber(edges[i]) then
      latest, gap = edges[i - 1], i
      break
    end
  end
end
