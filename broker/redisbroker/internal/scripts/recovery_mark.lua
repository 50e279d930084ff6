-- recovery_mark: read or change one database's entry in meta.swept (lib/swept.lua), which raises and lifts the recovery fence of a queue.
-- lib: names base swept tasks recovery
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the database, escaped  3: what to do  4: for applied and swept, the replication id of the sweep
--   ask only returns the id. watch adds a missing entry as swept, and raise adds it as not swept. applied and swept record the sweep's progress.
--   forget removes the entry.
-- RETURNS the replication id; 1 if the database has yet to sweep, else 0; 1 if the queue has had a reader with a database, else 0.
--   For forget, only the second value is set, and says whether there was an entry.
--   Or NOENT, or CHANGED if the sweep began on another server.
clock(ARGV[1])
local database, verb, current = ARGV[2], ARGV[3], replication_id()
if verb == 'ask' then return {current} end
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'NOENT'} end
if (verb == 'applied' or verb == 'swept') and ARGV[4] ~= current then return {'CHANGED'} end

local stored, inbox = unpack(call('HMGET', KEYS[1], 'swept', JOB_META.inbox))
local others, before = '', nil
for name, mark in string.gmatch(stored or '', '([^=]*)=([^,]*),') do
  if name == database then before = mark else others = others .. name .. '=' .. mark .. ',' end
end

local function next_mark()
  if verb == 'forget' then return nil end
  if verb == 'watch' then return before or current end
  if verb == 'raise' then return before or '' end
  local is_lifted = not before or before == current -- by an operator or another host
  return (verb == 'swept' or is_lifted) and current or current .. '~'
end

local mark, can_be_fenced = next_mark(), c.jobs or inbox
if mark ~= before then
  local swept = others .. (mark and database .. '=' .. mark .. ',' or '')
  call('HDEL', KEYS[1], 'swept') -- a full Redis allows this write, and then the next
  if swept ~= '' then call('HSET', KEYS[1], 'swept', swept) end
  if before and can_be_fenced and not unswept_database(swept) then
    unblock(c, 'delivery')
    setdue(c, the_time)
    publish(c, 'w ' .. c.P)
    publish(c, 'w ' .. c.P .. 'd:')
    flush()
  end
end
if verb == 'forget' then return {'', before and '1' or '0', '0'} end
local is_behind = current ~= '' and mark ~= current
return {current, is_behind and '1' or '0', inbox and '1' or '0'}
