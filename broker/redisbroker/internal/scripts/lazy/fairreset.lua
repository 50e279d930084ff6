-- link: lazy
-- fairreset: dropping what a fair queue keeps beside its messages. The keys are a fixed few, and UNLINK frees them in the background.
-- reset_index drops the index. If the queue is fair, maintenance builds it again (fairrepair.lua).
function reset_index(c)
  local P = c.P
  call('UNLINK', P .. 'fair:waiting', P .. 'fair:ring', P .. 'fair:groups', P .. 'fair:keys', P .. 'fair:sizes', P .. 'fair:throttled')
  call('HDEL', c.P .. 'cursors', 'fair index')
  c.fairness = nil
  if not c.fair or c.seq == 0 then return call('HDEL', c.P .. 'meta', 'reindex') end
  call('HSET', c.P .. 'meta', 'reindex', 'bp,ready,' .. lanes_of(c) .. ',unread')
  setdue(c, the_time)
end

function reset_slots(c)
  call('UNLINK', c.P .. 'fair:held', c.P .. 'fair:running')
  call('HDEL', c.P .. 'cursors', 'fair slots')
end

-- reconfigure_flow follows a change of meta.rate or meta.fair, which were as given before.
function reconfigure_flow(c, rate_before, fair_before)
  local rate, fair = unpack(call('HMGET', c.P .. 'meta', 'rate', 'fair'))
  rate, fair = rate or '', fair or ''
  if rate == rate_before and fair == fair_before then return end
  if string.match(fair, '^%S*') ~= string.match(fair_before, '^%S*') then
    reset_index(c)
    reset_slots(c)
    call('UNLINK', c.P .. 'fair:buckets')
  end
  if rate == '' then call('HDEL', c.P .. 'meta', 'bucket') end
  call('HDEL', c.P .. 'meta', 'throttled', 'slotcheck')
  c.throttled = 0
  setdue(c, the_time)
  wake(c)
end
