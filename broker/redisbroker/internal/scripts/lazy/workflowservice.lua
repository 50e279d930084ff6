-- link: lazy
-- workflowservice: a service's side of a workflow's dialog. Only this side knows which messages were handled. It tells the workflow with an Error
-- when it has to skip one, and otherwise with a count. docs/internals/workflows.md lists the ways by which a message can leave.
local UNHANDLED, REJECTED = '127', '128' -- codes of Errors, as in package journal
local HANDLED = 'parley.handled='

local function skipped_count(queue, handle) return tonumber(fields(cached_field(queue, 'ep', handle))[9]) or 0 end -- see count_skipped

-- count_handled returns how many of the workflow's messages an open side has handled, and how many it still has.
local function count_handled(queue, handle, conversation)
  local unread = count_unread(queue, handle, conversation) - conversation.tp
  local skipped = skipped_count(queue, handle) + (conversation.is_dead_lettering and 1 or 0)
  return math.max(conversation.rcv - unread - skipped, conversation.handled or 0), unread
end

-- with_handled adds that count to the rest of the header of a message for the workflow.
function with_handled(queue, handle, conversation, rest)
  return rest .. (sub(rest, -1) == '|' and '' or '&') .. HANDLED .. int((count_handled(queue, handle, conversation)))
end

function handled_in(rest) return tonumber(string.match(rest, '[|&]parley%.handled=(%d+)$') or '') end

local function send_error(queue, handle, conversation, code, text, cause)
  send_on(queue, the_time, namespace(queue.P), queue.direct, handle, conversation, 'E', T_ERROR .. context_in(cause), error_body(code, text))
  conversation.txn = 0 -- the END of a failed side would discard what it counts as in transmission
end

-- fail_both_sides is for a message that the service will never handle. Its side stays open, so that the handler of the Error can compensate.
-- cause is that message's header, or nil.
function fail_both_sides(queue, handle, conversation, text, cause)
  send_error(queue, handle, conversation, UNHANDLED, text, cause)
  broker_error(queue, the_time, handle, conversation, UNHANDLED, text, cause)
end

function fate_text(queue, number, fate) return fmt('message %d of queue %s was ', number, plain_text(queue.name)) .. fate end

-- bounce gives the sender of a rejected message its Error. In a workflow's dialog the far side gets one too, or it would wait for ever.
function bounce(queue, handle, conversation, code, text, cause)
  local has_expired = code == '-8489' -- which the far side finds out by itself
  if conversation.st == 'CO' and not has_expired and (queue.jobs or serves_workflow(queue, handle)) then
    send_error(queue, handle, conversation, REJECTED, 'a message of the far side was rejected with error ' .. code .. ': ' .. text, cause)
  end
  broker_error(queue, the_time, handle, conversation, code, text, cause)
end

-- end_unheard ends a side whose Error or EndDialog has gone without its handler, since nothing else would.
function end_unheard(queue, handle, conversation, cause)
  conversation.keeps_unread = true
  end_conversation(queue, the_time, namespace(queue.P), queue.direct, handle, conversation, '', '', false, context_in(cause))
end

function is_group_held(queue, conversation) return lock_parse(lock_get(queue, conversation.g)) ~= '' end

-- review_side fails a dialog that has a gap which no resubmit can close, and answers the workflow's flush once it can.
local function review_side(queue, handle, text, cause)
  local conversation = conv_get(queue, handle)
  if not conversation or conversation.st ~= 'CO' or queue.parked and park().find(queue, conversation.g, nil, handle) then return end
  local handled, unread = count_handled(queue, handle, conversation)
  local is_awaited = conversation.flush and handled < conversation.flush
  if skipped_count(queue, handle) > 0 or is_awaited and unread <= 0 then
    fail_both_sides(queue, handle, conversation, text or 'queue ' .. plain_text(queue.name) .. ' has lost a message of the dialog', cause)
  elseif conversation.flush and not is_awaited then
    conversation.flush = nil
    send_on(queue, the_time, namespace(queue.P), queue.direct, handle, conversation, 'A', '||' .. HANDLED .. int(handled), '')
  end
end

-- review_later leaves that until the script has applied all its effects.
function review_later(queue, handle, text, cause)
  after_effects(function() review_side(queue, handle, text, cause) end)
end

-- review_flushed is for the handles in a list of the request, each followed by so many further values.
function review_flushed(queue, list, further)
  for i = list.first, list.last, 1 + further do
    local conversation = conv_get(queue, ARGV[i])
    if conversation and conversation.flush then review_later(queue, ARGV[i]) end
  end
end

-- hear_flush is arrive for a workflow's request to be told when its messages so far are handled.
function hear_flush(queue, handle, conversation, message)
  if not conversation then
    if knows_conversation(queue, handle) then return 'dropped' end
    return 'lost', '-8426', 'The conversation is not known at its far side any more.'
  end
  call('HSET', queue.P .. 'meta', 'flushed', '1')
  conversation.flush, queue.cvd[handle] = message.seq, true
  queue.direct = queue.direct or message.is_direct
  review_later(queue, handle)
  return 'stored'
end

-- note_unparked is for a dead letter that has parked a conversation, and now leaves the DLQ. header is nil if somebody has deleted it by hand.
function note_unparked(queue, handle, number, header)
  local conversation = sub(handle, 1, 2) ~= 's:' and conv_get(queue, handle)
  if not (conversation and serves_workflow(queue, handle)) then return end
  local kind = header and fields(header)[6]
  conversation.has_taken_dead_letter = kind == 'S'
  review_later(queue, handle, fate_text(queue, tonumber(number), 'dead-lettered, and then removed'), header)
  if kind ~= 'E' and kind ~= 'D' then return end
  after_effects(function()
    local is_back = conversation.w > conversation.tp
    if conv_get(queue, handle) and not is_back and not is_group_held(queue, conversation) then end_unheard(queue, handle, conversation, header) end
  end)
end

-- count_dead_letter_handled is for a commit that has taken such a dead letter, and is a replay or replies to it.
function count_dead_letter_handled(queue, handle)
  local conversation = conv_get(queue, handle)
  if not (conversation and conversation.has_taken_dead_letter) then return end
  conversation.has_taken_dead_letter = false
  count_skipped(queue, handle, -1)
end

-- note_committed is for a message that a database has committed, and that Redis may have lost.
function note_committed(queue, handle, conversation, place)
  if place < (conversation.handled or 0) or not serves_workflow(queue, handle) then return end
  conversation.handled, queue.cvd[handle] = place + 1, true
  if conversation.flush then review_later(queue, handle) end
end
