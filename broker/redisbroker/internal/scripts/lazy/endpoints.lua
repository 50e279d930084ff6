-- link: lazy
-- endpoints: cached reads and batched writes of the keys that describe conversations (see dialog). A turn settles many of them, and a command costs
-- more than its arguments do. So a script reads and changes these keys through a cache in the queue's context, and flush writes the changes.
-- Whoever reads one of them directly must call flush_endpoints first.
local HASHES, SORTED_SETS = {'ep', 'ed', 'gr', 'cw'}, {'lt', 'cl'}

-- new_cache has a table for each key, of its known fields and of its changed ones. An absent field is false.
local function new_cache(queue)
  queue.endpoints = {
    known = {ep = {}, ed = {}, gr = {}, cw = {}, svc = {}},
    changed = {},
    ended = {}, -- handles whose timers and counts are to be deleted
  }
  return queue.endpoints
end

-- cached_field is HGET.
function cached_field(queue, key, field)
  local known = (queue.endpoints or new_cache(queue)).known[key]
  local value = known[field]
  if value == nil then
    value = call('HGET', queue.P .. key, field)
    known[field] = value
  end
  return value
end

-- stage_field sets a field of a hash or a score of a sorted set, or with false deletes it.
function stage_field(queue, key, field, value)
  local cache = queue.endpoints or new_cache(queue)
  local known, changed = cache.known[key], cache.changed[key]
  if known then known[field] = value end
  if changed then changed[field] = value else cache.changed[key] = {[field] = value} end
end

-- stage_end deletes the lifetime, the timer and the counts of a side that has ended.
function stage_end(queue, handle)
  stage_field(queue, 'lt', handle, false)
  table.insert(queue.endpoints.ended, handle)
end

local function write_changes(key, changes, is_sorted_set)
  local written, count, deleted = {}, 0, {}
  for field, value in pairs(changes) do
    if not value then
      deleted[#deleted + 1] = field
    elseif is_sorted_set then
      written[count + 1], written[count + 2], count = value, field, count + 2
    else
      written[count + 1], written[count + 2], count = field, value, count + 2
    end
  end
  if is_sorted_set then
    call_chunked('ZADD', key, written, 1, count)
    call_chunked('ZREM', key, deleted, 1, #deleted)
  else
    hset(key, written, count)
    hdel(key, deleted, #deleted)
  end
end

local function delete_timers_and_counts(prefix, handles)
  local both_fields = {}
  for i, handle in ipairs(handles) do both_fields[2 * i - 1], both_fields[2 * i] = handle, '+' .. handle end
  hdel(prefix .. 'dc', both_fields, #both_fields)
  if call('EXISTS', prefix .. 'tm', prefix .. 'tmc', prefix .. 'tmn') == 0 then return end
  call_chunked('ZREM', prefix .. 'tm', handles, 1, #handles)
  local timer_fields = both_fields
  for _, handle in ipairs(handles) do timer_fields[#timer_fields + 1] = '#' .. handle end
  hdel(prefix .. 'tmc', timer_fields, #timer_fields)
  hdel(prefix .. 'tmn', handles, #handles)
end

function flush_endpoints(queue)
  local cache = queue.endpoints
  if not cache then return end
  for _, key in ipairs(HASHES) do
    if cache.changed[key] then write_changes(queue.P .. key, cache.changed[key], false) end
  end
  for _, key in ipairs(SORTED_SETS) do
    if cache.changed[key] then write_changes(queue.P .. key, cache.changed[key], true) end
  end
  if cache.ended[1] then delete_timers_and_counts(queue.P, cache.ended) end
  queue.endpoints = false
end
