-- discard: delete some dead letters for good. What a receiver holds stays.
-- lib: names base numbering entry lock stored foreign waits notify park giveback dialog transmit gate fairindex delivery
-- KEYS 1: meta of the dead-letter queue.
-- ARGV 1: now in ms, '' for the server's  2: number of this call, never the same twice  3: for an event: how many are to go, '' none  4: the greatest
--   number that one of them has in the dead-letter queue itself, perhaps with the plan's numbering  5: its path  6: who asked  7: the numbers that they had in their queue.
-- RETURNS how many were deleted and any lines of forget_delivery; the same number again when the call is repeated within a minute; NOENT; RENUMBERED.
local now = clock(ARGV[1])
local d = open(sub(KEYS[1], 1, -5))
if not d then return 'NOENT' end
local done = d.P .. 'done:' .. ARGV[2]
local before = call('GET', done)
if before then return before end
local up_to, numbering = split_number(ARGV[4])
if is_renumbered(d, numbering) then return 'RENUMBERED' end
if is_fenced(d) then return fence_error(d) end
call('HDEL', d.P .. 'meta', '_') -- also on a full Redis
if ARGV[3] ~= '' then event(open(sub(d.P, 1, -3)), now, 'purged', 'path', ARGV[5], 'messages', ARGV[3], 'up_to', up_to, 'client', ARGV[6]) end
local ids, reasons = {}, {}
local forwarded = {}
for i = 7, #ARGV do
  local id = call('ZRANGEBYSCORE', d.P .. 'ix', ARGV[i], ARGV[i], 'LIMIT', '0', '1')[1]
  local h, b
  if id then h, b = read(d, id) end
  local at, handed
  if h then at, handed = dead_at(d, id) end
  if at then
    uncount_dead(d, id, size_of(h, b), at, handed)
    forget_delivery(d, h, forwarded)
    ids[#ids + 1] = id
    reasons[id] = fields(h)[13]
  end
end
consume(d, ids, 1, #ids, reasons)
call('SET', done, int(#ids), 'EX', '60')
flush()
return forwarded[1] and {int(#ids), table.concat(forwarded, '\n')} or int(#ids)
