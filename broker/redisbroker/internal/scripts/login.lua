-- login: begin or end the console sessions of one person, with an event. It works on a full Redis, which somebody must log in to repair.
-- The hash logins has a line "SHA-256 expiry JSON" for each session of a person, oldest first. logins:expiry has each person's last expiry.
-- lib: names base
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, '' for the server's  2: the person, escaped  3: who asks  4: the session's SHA-256, '' for all
--   and to begin it 5: its expiry in ms  6: its record as JSON  7: its role  8: how many sessions to keep, if not 10
-- RETURNS DONE, or NOENT if there was none to end.
local SESSIONS_PER_PERSON, PRUNED_AT_ONCE = 10, 20
local now = clock(ARGV[1])
local N = sub(KEYS[1], 1, -8)
local logins, expiries = N .. 'logins', N .. 'logins:expiry'
local person, actor, hash, expiry, record, role = ARGV[2], ARGV[3], ARGV[4], ARGV[5], ARGV[6], ARGV[7]

local sessions, last_expiry, is_found = {}, tonumber(expiry or 0), false
for line, its_hash, its_expiry in string.gmatch(call('HGET', logins, person) or '', '((%x+) (%d+) [^\n]*)') do
  if hash == '' or hash == its_hash then
    is_found = true
  elseif tonumber(its_expiry) > now then
    sessions[#sessions + 1] = line
    last_expiry = math.max(last_expiry, tonumber(its_expiry))
  end
end
if record and is_found then return 'DONE' end -- a repeat
if not record and not is_found then return 'NOENT' end

local outdated = call('ZRANGEBYSCORE', expiries, '-inf', int(now), 'LIMIT', '0', int(PRUNED_AT_ONCE))
call('HDEL', logins, person, unpack(outdated)) -- the first write frees memory, so a full Redis allows the rest
call('ZREM', expiries, person, unpack(outdated))
if record then sessions[#sessions + 1] = hash .. ' ' .. expiry .. ' ' .. record end
if #sessions > tonumber(ARGV[8] or SESSIONS_PER_PERSON) then table.remove(sessions, 1) end
if #sessions > 0 then
  call('HSET', logins, person, table.concat(sessions, '\n'))
  call('ZADD', expiries, int(last_expiry), person)
end
local fields = {'logged_out', 'queue', '', 'time', int(now), 'name', person, 'client', actor}
if record then fields = {'logged_in', 'queue', '', 'time', int(now), 'name', person, 'role', role} end
call('XADD', N .. 'events', 'MAXLEN', '~', '10000', '*', 'type', unpack(fields))
pcall_('PUBLISH', 'parley:' .. sub(N, 2, -3) .. ':wake5', 'e ' .. N .. 'events')
return 'DONE'
