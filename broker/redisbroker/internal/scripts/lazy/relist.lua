-- link: lazy
-- relist: housekeeping makes ex anew, entry by entry (see lapse.lua). Until then scripts look at each message.
function relist(c)
  call('HSET', c.P .. 'meta', 'ttlf', '1', 'exat', '')
  c.ttlf, c.minexp = true, 1
  setdue(c, the_time)
  c.dirty = true
end
