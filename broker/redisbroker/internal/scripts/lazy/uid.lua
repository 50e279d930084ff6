-- link: lazy
-- uid: the identity of a message, kept in the property parley.uid. Message.UID in package broker derives the same values.
-- derive_uid is DeriveUID in package broker.
function derive_uid(cause, detail) return sub(redis.sha1hex(cause .. '\n' .. detail), 1, 24) end

-- with_uid appends a uid to the rest of a header.
function with_uid(rest, uid) return rest .. (byte(rest, -1) == 124 and '' or '&') .. 'parley.uid=' .. uid end

-- pin_uid stores the uid that a message without one derives from its place in queue (escaped), before it leaves that place.
-- The uid goes first among the properties, because the forwarding notes must stay last.
function pin_uid(rest, queue, sequence_number, enqueued)
  if find(rest, '[|&]parley%.uid=') then return rest end
  local id_and_type, properties = string.match(rest, '^([^|]*|[^|]*|)(.*)$')
  local pinned = with_uid(id_and_type, derive_uid(plain_text(queue), sequence_number .. '@' .. enqueued))
  return properties == '' and pinned or pinned .. '&' .. properties
end

-- own_uid gives a message that leaves subscription c the uid that it has there. All copies of a published message store the same one.
function own_uid(c, rest)
  if not find(c.P, '}:s/', 1, true) then return rest end
  return (string.gsub(rest, '([|&]parley%.uid=)([^&]*)', function(name, shared) return name .. derive_uid(shared, plain_text(c.name)) end, 1))
end
