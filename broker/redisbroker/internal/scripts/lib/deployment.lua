-- deployment: the record of a plugin's versions, and the count of each module's uses.

local RECENT_PLUGINS = 256 -- changes of templates' plugins that hosts can find by a poll

-- each_module calls visit with the digests of a list that are not in another one, and their keys.
local function each_module(namespace, digests, except, visit)
  for digest in string.gmatch(digests, '[^,]+') do
    if not find(except, digest, 1, true) then visit(digest, namespace .. 'module:' .. digest) end
  end
end

-- incomplete_module returns the first of those digests whose module is not stored whole.
-- A module has a field for each chunk, and chunks, their number; uses counts the plugins that name it. A pointer can have
-- further chunks beside it, from an interrupted upload.
local function incomplete_module(namespace, digests, except)
  local lost
  each_module(namespace, digests, except, function(digest, key)
    local fields = call('HMGET', key, 'chunks', 'uses')
    if not fields[1] or call('HLEN', key) < tonumber(fields[1]) + (fields[2] and 2 or 1) then lost = lost or digest end
  end)
  return lost
end

local function count_uses(namespace, now, digests, digests_before)
  each_module(namespace, digests, digests_before, function(digest, key)
    call('HINCRBY', key, 'uses', '1')
    call('ZREM', namespace .. 'uploads', digest)
  end)
  each_module(namespace, digests_before, digests, function(digest) end_module_use(namespace, digest) end)
  forget_old_uploads(namespace, now)
end

local function list_as_changed(namespace, now, plugin)
  local key = namespace .. 'template_plugins:changed'
  call('ZADD', key, int(now), plugin)
  if call('ZCARD', key) > RECENT_PLUGINS then call('ZREM', key, call('ZRANGE', key, '0', '0')[1]) end
end

-- prepare_change checks the change in ARGV from first to last, and appends the function that writes it to writes. It returns nothing, or
-- else the answer of change_deployment. The records of templates' plugins have a hash of their own, which hosts do not poll.
local function prepare_change(namespace, now, first, last, is_of_template, writes)
  local plugin, revision_read, this_call, digests, record = unpack(ARGV, first, first + 4)
  local stored = call('HGET', namespace .. 'template_plugins', plugin)
  local records = namespace .. ((stored or is_of_template) and 'template_plugins' or 'plugins')
  is_of_template = stored or is_of_template
  stored = stored or call('HGET', namespace .. 'plugins', plugin)
  local revision, last_call, digests_before = string.match(stored or '0|||', '^(%d+)|([^|]*)|([^|]*)|')
  if this_call == '' then return revision ~= revision_read and 'MOVED' end
  if last_call == this_call or record == '' and not stored then return 'DONE' end -- a repeat
  if revision ~= revision_read then return 'MOVED' end
  local lost = incomplete_module(namespace, digests, digests_before)
  if lost then return 'LOST', lost end

  writes[#writes + 1] = function()
    if record == '' then
      call('HDEL', records, plugin)
      call('UNLINK', namespace .. 'trial:' .. plugin) -- trial numbers start again
    else
      -- A template's plugin counts from the time, so that a late change to a deleted one cannot match the next of its name.
      local next_revision = is_of_template and not stored and now or tonumber(revision) + 1
      call('HSET', records, plugin, int(next_revision) .. '|' .. this_call .. '|' .. digests .. '|' .. record)
    end
    count_uses(namespace, now, digests, digests_before)
    if is_of_template then list_as_changed(namespace, now, plugin) end
    if last > first + 4 then call('XADD', namespace .. 'events', 'MAXLEN', '~', '10000', '*', 'time', int(now), unpack(ARGV, first + 5, last)) end
  end
end

-- change_deployment takes ARGV from position first on: the plugin, escaped; the revision that was read, 0 none; the name of this call, '' to
-- check only the revision; the digests that the record names, joined by commas; the record as JSON, '' to delete it; and the names and values
-- of an event, or none. After an empty name, the change of another plugin follows.
-- It returns DONE; MOVED; or LOST and a digest whose module is not there. After the last two nothing has changed.
local function change_deployment(namespace, now, first, is_of_template)
  local writes = {}
  while ARGV[first] do
    local last = first + 4
    while (ARGV[last + 1] or '') ~= '' do last = last + 2 end
    local status, lost = prepare_change(namespace, now, first, last, is_of_template, writes)
    if status then return status, lost end
    first = last + 2
  end
  for _, write in ipairs(writes) do write() end
  return 'DONE'
end
