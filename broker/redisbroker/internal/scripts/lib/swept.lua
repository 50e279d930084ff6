-- swept: which databases have swept their receipts since Redis last changed. It uses no other part, since the script plain has none.
-- meta.swept has "database=replication id," for each database of the namespace. A ~ before the comma says that the receipts are applied, but
-- that their sends may still be in a transmission queue.

-- replication_id changes at each restart and failover, and is '' if the server does not tell it. It costs a fifth of server (lib/history.lua).
local function replication_id()
  if redis.acl_check_cmd then -- a denied call would add an entry to the ACL LOG each time
    local _, allowed = pcall(redis.acl_check_cmd, 'INFO')
    if not allowed then return '' end
  end
  local info = redis.pcall('INFO', 'replication')
  if type(info) ~= 'string' then return '' end
  local _, colon = string.find(info, 'master_replid:', 1, true)
  return colon and string.sub(info, colon + 1, colon + 16) or ''
end

-- unswept_database returns a database whose sweep has not ended on this server, and whether some database may still have receipts to apply.
local function unswept_database(swept)
  local current, waiting = replication_id(), nil
  if current == '' then return nil, false end
  for database, id, is_transmitting in string.gmatch(swept, '([^=]*)=(%x*)(~?),') do
    if id ~= current then return database, true end
    if is_transmitting ~= '' then waiting = database end
  end
  return waiting, false
end
