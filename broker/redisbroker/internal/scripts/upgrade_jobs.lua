-- upgrade_jobs: pack a page of the job records of a queue that upgrade_queue is converting. Up to format 4, all fields were in the job's own hash.
-- meta.packing has the index that it has got to, and the last number there.
-- lib: names base jobhash
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's.
-- RETURNS DONE or MORE.
local INDEXES = {JOB_INDEX.scheduled, JOB_INDEX.active, JOB_INDEX.waiting, JOB_INDEX.completed, JOB_INDEX.failed, JOB_INDEX.cancelled}
local prefix, names = sub(KEYS[1], 1, -#'meta' - 1), packed_fields()
local index, last = string.match(call('HGET', KEYS[1], 'packing') or '', '^(%d+) (%d+)$')
if not index then return 'DONE' end

local function pack(number)
  local record, fields = record_of(prefix, number), {}
  if call('HEXISTS', record.key, FIELD.id) == 0 or has_record(record) then return end
  for i, value in ipairs(call('HMGET', record.key, unpack(names))) do
    if value then fields[#fields + 1], fields[#fields + 2] = names[i], value end
    charge(0, #(value or ''))
  end
  call('HDEL', record.key, unpack(names))
  store_fields(new_record_of(prefix, number), unpack(fields))
  if call('EXISTS', record.key) == 1 then note_own_hash(record) end
end

call('HDEL', KEYS[1], 'packing') -- first, since a full Redis allows it
local numbers = call('ZRANGEBYSCORE', prefix .. JOB_KEY.index .. INDEXES[tonumber(index)], last == '0' and '-inf' or '(-' .. last, '+inf', 'LIMIT', '0', int(PAGE_ENTRIES))
load_states(prefix, numbers)
defer_records()
for _, number in ipairs(numbers) do
  pack(number)
  last = number
  if exhausted() then break end
end
flush_records()
if #numbers == 0 then index, last = int(index + 1), '0' end
if tonumber(index) > #INDEXES then return 'DONE' end
call('HSET', KEYS[1], 'packing', index .. ' ' .. last)
return 'MORE'
