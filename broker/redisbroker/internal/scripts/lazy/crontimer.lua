-- link: lazy
-- crontimer: the firings of a conversation's cron timer. tmc has #<handle> → the firings that no message has told of yet.
-- lib: schedulestate
local SHORTEST_PERIOD_MS = 1000

-- is_late_firing reports whether further firings may have passed. Only a client can count them, so rearm then delivers the message.
function is_late_firing(now, planned) return now - tonumber(planned) >= SHORTEST_PERIOD_MS end

-- miss_firings leaves firings for the timer's next message to count.
function miss_firings(queue, handle, count) call('HINCRBY', queue.P .. 'tmc', '#' .. handle, int(count)) end

-- fire_cron_timer delivers the timer's message. While an earlier one waits, this firing is missed too.
function fire_cron_timer(queue, now, handle, conversation, planned, missed)
  if conversation.tp > 0 then return miss_firings(queue, handle, missed + 1) end
  local context, missed_before = unpack(call('HMGET', queue.P .. 'tmc', '+' .. handle, '#' .. handle))
  missed = missed + tonumber(missed_before or 0)
  local properties = 'parley.planned=' .. planned .. (context and '&' .. context or '')
  if missed > 0 then
    properties = 'parley.missed=' .. int(missed) .. '&' .. properties
    call('HDEL', queue.P .. 'tmc', '#' .. handle)
    report_missed(queue, now, 'tm', handle, int(missed))
  end
  append_system(queue, now, handle, conversation, 'T', with_due(with_uid(T_TIMER .. properties, derive_uid(handle, planned)), planned), '')
end
