-- link: lazy
-- ownheader: telling a message of Parley from another program's entry by its form, for the audits.

-- stated_body_size returns the size that a header of ours with a uid states, and nil for any other text.
function stated_body_size(header)
  local f, count = fields(header)
  local is_ours = count == 9 and find(header, '[|&]parley%.uid=') and find(f[2], '^%d+$') and find(f[5], '^%d+$')
  return is_ours and tonumber(f[2]) or nil
end
