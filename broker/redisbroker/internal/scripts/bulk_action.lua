-- bulk_action: claim, save or cancel the record of a bulk action. A full Redis allows it, because a purge must work there; the records are
--   few and small.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: start, resume, save or cancel  3: id of the action  4: unique name of its runner,
--   which ends with @ and the name of its token, if that is scoped
--   5: its status, for save  6: its record as JSON  7: ms without a save after which it no longer counts as running
--   8: how many actions may run  9: how many are kept  10: ms for which they are kept  11: how many one scoped token may run
-- RETURNS the status that it has now: running, cancelling, or the one that was saved; or, with nothing changed, NOENT, TAKEN if it belongs to
--   another runner, FULL or TOKEN_FULL.
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
local states, records = N .. 'bulk', N .. 'bulk:records'
local verb, id, runner, lease, kept_for = ARGV[2], ARGV[3], ARGV[4], tonumber(ARGV[7]), tonumber(ARGV[10])

local function parse(state)
  local status, owner, saved = string.match(state, '^([^|]*)|([^|]*)|(%d+)')
  saved = tonumber(saved)
  return {status = status, runner = owner, saved = saved, live = (status == 'running' or status == 'cancelling') and now - saved < lease}
end

local function forget(other)
  call('HDEL', states, other)
  call('HDEL', records, other)
end

local function token_of(name) return string.match(name, '@(.*)') or '' end

-- next_to_drop is the oldest stopped action of the token that has the most, so that one token cannot push out those of the others.
local function next_to_drop(stopped)
  local counts = {}
  for _, other in ipairs(stopped) do counts[other.token] = (counts[other.token] or 0) + 1 end
  table.sort(stopped, function(a, b)
    if counts[a.token] ~= counts[b.token] then return counts[a.token] > counts[b.token] end
    return a.saved < b.saved
  end)
  return stopped[1]
end

-- make_room drops expired actions, and one that has stopped if there are too many. If too many are running, it returns the reply.
local function make_room()
  local all, token, running, of_token, stopped = call('HGETALL', states), token_of(runner), 0, 0, {}
  for i = 1, #all, 2 do
    local other = parse(all[i + 1])
    other.id, other.token = all[i], token_of(other.runner)
    if other.live then
      running = running + 1
      if other.token == token then of_token = of_token + 1 end
    elseif other.id ~= id and now - other.saved >= kept_for then
      forget(other.id)
    elseif other.id ~= id then
      stopped[#stopped + 1] = other
    end
  end
  if running >= tonumber(ARGV[8]) then return 'FULL' end
  if token ~= '' and of_token >= tonumber(ARGV[11]) then return 'TOKEN_FULL' end
  if #stopped > 0 and running + #stopped >= tonumber(ARGV[9]) then forget(next_to_drop(stopped).id) end
end

local stored = call('HGET', states, id)
local action = stored and parse(stored)
if not action and verb ~= 'start' then return 'NOENT' end
call('HDEL', states, '') -- after a write, Redis no longer checks maxmemory in this script
if verb == 'cancel' then
  if action.status ~= 'running' then return action.status end
  call('HSET', states, id, 'cancelling|' .. action.runner .. '|' .. int(action.saved))
  return 'cancelling'
end

local status = ARGV[5]
if action and action.runner == runner then -- a save, or a repeated call
  if status == 'running' then status = action.status end
elseif action and (verb ~= 'resume' or action.live) then
  return 'TAKEN'
else
  local rejection = make_room()
  if rejection then return rejection end
end
call('HSET', states, id, status .. '|' .. runner .. '|' .. int(now))
call('HSET', records, id, ARGV[6])
call('PEXPIRE', states, ARGV[10])
call('PEXPIRE', records, ARGV[10])
return status
