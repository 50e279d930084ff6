-- link: lazy
-- delivery: a webhook's message has the digest of its idempotency key (lib/idempotency.lua) in the property parley.delivery.
-- A dot and the name of the queue or topic that has the key follow.

-- forget_delivery lets the sender deliver a message again that an operator deletes from c, or that c drops as unrouted.
-- The key is the queue's, or that of a subscription's topic.
-- For a message that was forwarded to c, it adds a line to the table forwarded, so that the caller forgets the key in its own hash slot.
function forget_delivery(c, header, forwarded)
  if not find(header, 'parley.delivery=', 1, true) then return end
  local parts = fields(header)
  local delivery, digest = string.match('&' .. (parts[9] or ''), '&parley%.delivery=(([^&.]+)[^&]*)')
  if not digest then return end
  local target, queue = string.match(c.P, '^[^}]*}:'), c.kind == 'q' and c.P or sub(c.P, 1, -3)
  charge(1, 0)
  call('DEL', target .. 'ik:' .. digest)
  if is_signal({rest = header}) then return end -- its id is that of its job
  local id = string.match(parts[7], '^[^,]*')
  call('ZREM', queue .. 'dd', id)
  if forwarded and find(header, '&parley.hops=', 1, true) then forwarded[#forwarded + 1] = delivery .. '|' .. id end
  if queue ~= target then call('ZREM', target .. 'dd', id) end
end

-- forget_delivery_of_rest is forget_delivery for a message that is stored without the start of its header.
function forget_delivery_of_rest(c, rest) forget_delivery(c, '||||||' .. rest) end
