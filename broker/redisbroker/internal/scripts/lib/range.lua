-- range: the unread end of the usual lane. It uses nothing of lib/base.lua, which the script plain does without.
-- lane_top returns the highest number that Parley wrote to the lane, from the fields seq and tops of meta. It is nil while the queue has long runs
-- of foreign entries (see lazy/foreign.lua), since every entry must then be looked at.
local function lane_top(issued, tops)
  if not tops or tops == '' then return tonumber(issued) end
  if not string.find(tops, '!', 1, true) then return tonumber(string.match(tops, '5:(%d+)') or issued) end
end
