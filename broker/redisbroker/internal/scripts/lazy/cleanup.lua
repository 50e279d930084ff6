-- link: lazy
-- cleanup: what END leaves for later, so that END itself takes constant time. gc: handle → group of each ended conversation that still has filed
-- messages, or retained rows to archive.
-- drop_filed deletes the filed messages of h while the budget lasts, and reports whether none is left.
local function drop_filed(c, h, g)
  for _, l in ipairs(lists_of(g)) do
    while true do
      local ref = call('LINDEX', line(c, g, h) .. l, '0')
      if not ref then break end
      if exhausted() then return false end
      local head, body = read(c, ref)
      if not head or owner_of(head) ~= h then break end -- a reader deals with what does not belong here
      unfile(c, g, h, ref)
      drop(c, ref, head, body)
    end
  end
  return true
end

-- clean_ended works on ended conversations while the budget lasts, and reports whether there is more.
function clean_ended(c)
  while true do
    local h, g = unpack(call('HRANDFIELD', c.P .. 'gc', '1', 'WITHVALUES'))
    if not h then return false end
    if exhausted() or not conv_get(c, h) and not (drop_filed(c, h, g) and forget_retained(c, h)) then return true end
    call('HDEL', c.P .. 'gc', h)
    charge(1, 0)
  end
end
