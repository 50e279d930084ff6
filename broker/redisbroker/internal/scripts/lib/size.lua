-- size: the size of a stored message.

-- size_of is what counts of a message (Size in package broker): its body and its sender's own properties as they were given, not what belongs to
-- the system. A compressed body counts with its original size, which its mark holds (record/body.go), so reads are sized by what they expand to.
local function size_of(h, b)
  if find(h, '|parley.uid=', -28, true) or byte(h, -1) == 124 then return #b end -- no property but a uid of 16 characters
  local free_at = find(h, '|' .. PROPERTY.job .. '=', 1, true) or find(h, '|$', 1, true)
  if free_at and find(h, '^[^&|]*&parley%.uid=[^&|]*$', free_at + 1) then return #b end -- or only that, and its job or one standard property
  local n, props = #b, string.match(h, '^[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|[^|]*|([^|]*)') or ''
  local escaped = find(props, '%', 1, true)
  for k, v in string.gmatch(props, '([^=&]+)=([^&]*)') do
    if k ~= 'traceparent' and k ~= 'tracestate' and k ~= 'baggage' and byte(k, 1) ~= 36 and sub(k, 1, 7) ~= 'parley.' then
      local _, escapes = '', 0
      if escaped then _, escapes = string.gsub(k .. v, '%%', '') end
      n = n + #k + #v - 2 * escapes
    elseif k == 'parley.size,zstd' and #b > 0 and #v < 10 and find(v, '^%d+$') then
      n = n + v - #b
    end
  end
  return n
end
