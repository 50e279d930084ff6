-- archive_index: bring the index of the archive up to date, for a read.
-- lib: names base entry lock stored foreign waits notify park giveback dialog transmit scheduled reach gate fairindex archive
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, '' for the server's  2: the conversation to be read, or ''. The rows that its END has left are archived first.
-- RETURNS DONE; MORE while that conversation has rows left; or BEHIND, the last id that is indexed and the last id of the stream.
clock(ARGV[1])
local c = open(sub(KEYS[1], 1, -5))
if not c then return {'DONE'} end
local handle = ARGV[2]
if call('EXISTS', c.P .. 'rt:' .. handle) == 1 and call('HEXISTS', c.P .. 'cv', handle) == 0 then
  call('HDEL', KEYS[1], '_') -- also on a full Redis
  forget_retained(c, handle)
  flush()
  return {'MORE'}
end
local is_complete, indexed = index_archive(c)
if is_complete then return {'DONE'} end
return {'BEHIND', indexed, call('XREVRANGE', c.P .. 'archive', '+', '-', 'COUNT', '1')[1][1]}
