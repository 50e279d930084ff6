-- purge: delete up to n waiting messages of a queue or sub-queue; those in a unit of work, deferred or parked with one stay.
-- lib: names base numbering entry lock stored foreign waits notify park attempt dead giveback lists dialog transmit gate scheduled fairindex delivery
-- KEYS 1: meta of the queue or sub-queue.
-- ARGV 1: now in ms, '' for the server's  2: number at most; 0 to look only  3: sequence number to start after  4: greatest sequence number
--   that may go, '' any, perhaps with the plan's numbering  5: how many scheduled messages to pass over, -1 all  6: for an event: how many are to go, '' none  7: its path
--   8: who asked.
-- RETURNS how many were deleted, and the number to go on after, 0 when the end is reached; then the scheduled ones for the next call to pass over,
--   and any lines of forget_delivery. Of a look, how many wait, the greatest number there is, how many jobs of the queue are being cancelled, its numbering, and how many Errors and
--   timers are in the first page of those. RENUMBERED.
local now = clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {0, '0', -1} end
local forwarded = {}
if ARGV[2] == '0' then
  local cancelling = call('ZCARD', (c.kind == 'q' and c.P or sub(c.P, 1, -3)) .. JOB_KEY.cancelling)
  local not_yet_due = c.kind == 'q' and c.scheduled + call('HLEN', c.P .. JOB_KEY.early) or 0
  local count = {E = 0, T = 0}
  for _, entry in ipairs(call('XRANGE', c.P .. 's:sys', '-', '+', 'COUNT', int(page_size(size_bound_of(c))))) do
    local owner, _, _, _, _, kind = unpack((fields(entry[2][1])))
    local conversation = count[kind] and conv_get(c, owner)
    if conversation and not is_group_held(c, conversation) then count[kind] = count[kind] + 1 end
  end
  return {c.ready + c.retrying + not_yet_due, int(last_number(c)), cancelling, numbering_of(c), count.E, count.T}
end
local up_to, numbering = split_number(ARGV[4])
if is_renumbered(c, numbering) then return {'RENUMBERED'} end
if is_fenced(c) then return fence_error(c) end
call('HDEL', c.P .. 'meta', '_') -- a full Redis can be purged
if c.jobs then notice_rewind(c) end
if ARGV[6] ~= '' then
  event(open(c.kind == 'q' and c.P or sub(c.P, 1, -3)), now, 'purged', 'path', ARGV[7], 'messages', ARGV[6], 'up_to', up_to, 'client', ARGV[8])
end
local n, after, deleted, last = tonumber(ARGV[2]), ARGV[3], 0, '0'

-- purge_entry deletes one entry unless somebody has it, and reports whether that was a message that waited.
local function purge_entry(lane, id, h, b)
  local ref, who = ref_of(lane, id, h), holder_of(c, c.P .. 's:' .. lane, id)
  if who and who ~= 'backlog' and who ~= 'retry' then return false end
  if strange(c, lane, id) or not (b and find(h, '|' .. int(#b) .. '|', 1, true)) then -- written by somebody else, and in no counter
    consume(c, {ref}, 1, 1)
    call('ZREM', c.P .. 'bp', ref)
    return true
  end
  local owner = owner_of(h)
  local g, conv = owner, nil
  if owner ~= '' and byte(owner, 2) ~= 58 then
    conv = conv_get(c, owner)
    if not conv then -- END took it off the counters. Where its list is not known, it stays for the reader that gets there.
      if not who or unfile(c, call('HGET', c.P .. 'gc', owner) or 'g:' .. owner, owner, ref) then drop(c, ref, h, b) end
      return false
    end
    g = conv.g
    if fields(h)[6] == 'S' then count_skipped(c, owner, 1) end
    if not skip_in_sequence(c, owner, conv, tonumber(fields(h)[3]), ref) then gone(c, owner, fields(h)[3], ref) end
  end
  if who then unfile(c, g, owner, ref) end
  local stays = c.jobs and job_deleted(c, h)
  forget_delivery(c, h, forwarded)
  drop(c, ref, h, b)
  if who == 'retry' then c.retrying = c.retrying - 1 else c.ready = c.ready - 1 end
  local strands_workflow = conv and conv.st == 'CO' and fields(h)[6] == 'S' and serves_workflow(c, owner)
  if strands_workflow then fail_both_sides(c, owner, conv, fate_text(c, seq_of(ref), 'purged'), h) end
  return not stays
end

-- closes_dialog reports whether a message is the one whose handler would end a side of a dialog.
local function closes_dialog(header)
  if c.kind ~= 'q' or not find(header, '|[ED]|') then return false end
  local owner, _, _, _, _, kind = unpack((fields(header)))
  local conversation = (kind == 'E' or kind == 'D') and conv_get(c, owner)
  return conversation and (kind == 'E' or conversation.st == 'DI')
end

-- purge_closing is purge_entry for such a message, and ends that side. While the conversation has any other, it stays for the handler.
local function purge_closing(lane, id, header, body)
  local handle = owner_of(header)
  local conversation = conv_get(c, handle)
  if not conversation or is_group_held(c, conversation) or count_unread(c, handle, conversation) - conversation.tp > 1 then return false end
  if not purge_entry(lane, id, header, body) then return false end
  end_unheard(c, handle, conversation, header)
  return true
end

local lanes, closing = {}, {}
for lane in string.gmatch(lanes_of(c), '[^,]+') do
  if call('XLEN', c.P .. 's:' .. lane) > 0 then lanes[#lanes + 1] = lane end
end
local page = page_size(size_bound_of(c))
for _, lane in ipairs(lanes) do
  local count = math.min(n, math.ceil(page / #lanes))
  local from = lane == 'back' and int(tonumber(after) + 1) or '(' .. after .. '-0'
  local list = call('XRANGE', c.P .. 's:' .. lane, from, up_to == '' and '+' or up_to, 'COUNT', int(count))
  charge_entries(list)
  if #list == count then
    local e = seq_of(list[count][1])
    if last == '0' or e < tonumber(last) then last = int(e) end
  end
  for _, e in ipairs(list) do
    if closes_dialog(e[2][1]) then
      closing[#closing + 1] = {lane, e[1], e[2][1], e[2][2]}
    elseif purge_entry(lane, e[1], e[2][1], e[2][2]) then
      deleted = deleted + 1
    end
  end
end
for _, entry in ipairs(closing) do
  if purge_closing(unpack(entry)) then deleted = deleted + 1 end
end

-- purge_scheduled deletes scheduled messages after the first pass of them, and returns how many the next call passes over, -1 at the end.
local function purge_scheduled(pass)
  local numbers = call('ZRANGE', c.P .. 'sch', int(pass), int(pass + n - 1))
  for _, number in ipairs(numbers) do
    if up_to == '' or tonumber(number) <= tonumber(up_to) then
      local _, _, rest = take_scheduled(c, number)
      forget_delivery_of_rest(c, rest or '')
      local stays = c.jobs and job_deleted(c, rest or '')
      if not stays then deleted = deleted + 1 end
    else
      pass = pass + 1
    end
    if exhausted() then return pass end
  end
  return #numbers < n and -1 or pass
end

local pass = c.kind == 'q' and tonumber(ARGV[5]) or -1
if pass >= 0 then
  local signals, has_more = purge_early_signals(c, up_to == '' and '+inf' or up_to, n)
  deleted = deleted + signals
  if not has_more then pass = purge_scheduled(pass) end
end
if c.kind == 'd' and last == '0' and park().forget_lost(c) then pass = 0 end -- so that the caller asks again
flush()
return {deleted, last, pass, forwarded[1] and table.concat(forwarded, '\n')}
