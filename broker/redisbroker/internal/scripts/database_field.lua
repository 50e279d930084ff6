-- database_field: write a field of the namespace's hash of databases. A full Redis allows it, because draining needs the identity, and
--   operators need true reports.
-- lib: names base history
-- KEYS 1: version of the namespace.
-- ARGV 1: now in ms, unused  2: field  3: value  4: 1 for the identity, which is kept for as long as the same server process has it. So a copy
--   of the data gets another one.
-- RETURNS the value that the field has now.
local hash, field, value, is_identity = sub(KEYS[1], 1, -#'version' - 1) .. 'databases', ARGV[2], ARGV[3], ARGV[4] == '1'
local MADE_BY = '@server' -- no database has that name
local process = is_identity and string.match(server(), '^%w*')
if is_identity then
  local existing, made_by = unpack(call('HMGET', hash, field, MADE_BY))
  if existing and (process == '' or process == made_by) then return existing end
end
call('HDEL', hash, field) -- after a write, Redis no longer checks maxmemory in this script
call('HSET', hash, field, value)
if is_identity and process ~= '' then call('HSET', hash, MADE_BY, process) end
return value
