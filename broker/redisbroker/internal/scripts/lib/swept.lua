-- swept: which databases have swept their receipts since Redis last changed. It uses no other part, since the script plain has none.
-- meta.swept has "database=mark," for each database whose receipts can change the queue. The mark is the replication id of the server on which
-- it last swept, or one of the two below. A ~ before the comma says that the receipts are applied, but that their sends may still be in a
-- transmission queue.
local RAISED_MARK = '0' -- a host has raised the fence
local UNKNOWN_SERVER = '-' -- it is no hex digit, so unswept_database passes over it

-- replication_id changes at each restart and failover, if the server tells it. It costs a fifth of server (lib/history.lua).
local function replication_id()
  if redis.acl_check_cmd then -- a denied call would add an entry to the ACL LOG each time
    local _, allowed = pcall(redis.acl_check_cmd, 'INFO')
    if not allowed then return UNKNOWN_SERVER end
  end
  local info = redis.pcall('INFO', 'replication')
  if type(info) ~= 'string' then return UNKNOWN_SERVER end
  local _, colon = string.find(info, 'master_replid:', 1, true)
  return colon and string.sub(info, colon + 1, colon + 16) or UNKNOWN_SERVER
end

-- unswept_database returns a database whose sweep has not ended on this server, and whether some database may still have receipts to apply.
local function unswept_database(swept)
  local current, waiting = replication_id(), nil
  for database, mark, transmitting in string.gmatch(swept, '([^=,]*)=(%x*)(~?),') do
    local is_raised = mark == RAISED_MARK
    if is_raised and transmitting == '' then return database, true end
    if not is_raised and current ~= UNKNOWN_SERVER and mark ~= current then return database, true end
    if transmitting ~= '' then waiting = database end
  end
  return waiting, false
end
