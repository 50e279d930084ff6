-- module: the removal of modules, and the pointer by which a packed one names its payload.

local UNUSED_UPLOAD_MS = 3600000

-- payload_of returns the id of the payload that a module points to, or nil. A pointer is the only chunk of its module.
local function payload_of(namespace, digest)
  local key = namespace .. 'module:' .. digest
  return call('HGET', key, 'chunks') == '1' and string.match(call('HGET', key, '0') or '', '^packed (%w+)') or nil
end

-- doubt_payload has the next payload_collect check whether a payload is still needed. Call it after a removal, so that a full Redis accepts it.
local function doubt_payload(namespace, payload)
  if payload then call('ZADD', namespace .. 'due_payloads', 'XX', '0', payload) end
end

local function remove_module(namespace, digest)
  local payload = payload_of(namespace, digest)
  call('UNLINK', namespace .. 'module:' .. digest)
  doubt_payload(namespace, payload)
end

-- forget_upload removes a module unless something uses it.
local function forget_upload(namespace, digest)
  call('ZREM', namespace .. 'uploads', digest)
  if not call('HGET', namespace .. 'module:' .. digest, 'uses') then remove_module(namespace, digest) end
end

local function forget_old_uploads(namespace, now)
  for _, digest in ipairs(call('ZRANGEBYSCORE', namespace .. 'uploads', '-inf', int(now - UNUSED_UPLOAD_MS), 'LIMIT', '0', '10')) do
    forget_upload(namespace, digest)
  end
end

-- end_module_use removes a module with its last use, unless a deploy is about to name it.
local function end_module_use(namespace, digest)
  local key = namespace .. 'module:' .. digest
  if call('HINCRBY', key, 'uses', '-1') > 0 then return end
  call('HDEL', key, 'uses')
  if not call('ZSCORE', namespace .. 'uploads', digest) then remove_module(namespace, digest) end
end
