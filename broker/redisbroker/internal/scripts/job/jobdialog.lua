-- link: lazy
-- jobdialog: the endpoints of workflows. Such an endpoint is on the job's queue, and what arrives there becomes a signal instead of a message.
-- jobs:dialogs has a link from each handle to its job. Its state is open, ending (maintenance is to END it, with its code and text) or ended.
-- The field dialogs of a job's record has the handles of its open links. docs/internals/workflows.md has the rules.
local JOB_FAILED, JOB_CANCELLED = '128', '129' -- as in package journal
local KEPT_FOR_STEPS = 1048576 -- bytes of a journal that replies may not take, so that the workflow can still be undone
local SIGNAL_PREFIX = 'parley.dialog:' -- abi.DialogPrefix
local FLUSH_REQUEST = '||parley.flush='
local XML_ENTITIES = {amp = '&', lt = '<', gt = '>', quot = '"'}

function link_of(queue, handle)
  local stored = call('HGET', queue.P .. JOB_KEY.dialogs, handle)
  if not stored then return end
  local id, uid, signal, state, code, text = string.match(stored, '^([^|]*)|([^|]*)|([^|]*)|([^|]*)|[^|]*|([^|]*)|(.*)$')
  return {handle = handle, id = id, uid = uid, signal = signal, state = state, code = code, text = text}
end

-- save_link also sets when maintenance next looks at the link, unless check_at is nil.
function save_link(queue, link, check_at)
  call('HSET', queue.P .. JOB_KEY.dialogs, link.handle, table.concat({link.id, link.uid, link.signal, link.state, '', link.code, link.text}, '|'))
  if not check_at then return end
  call('ZADD', queue.P .. JOB_KEY.dialog_checks, int(check_at), link.handle)
  setdue(queue, check_at)
end

local function open_link(queue, handle)
  local link = link_of(queue, handle)
  return link and link.state == 'open' and link
end

function job_of_link(queue, link) return queue.jobs and job_with_uid(queue, link.uid) end

-- signal_workflow gives the job a reply in the form that abi.DecodeReply reads. The journal drops a second one with the same place.
function signal_workflow(queue, link, place, reply, rest)
  local job = unfinished(job_of_link(queue, link))
  if not job then return end
  local properties = PROPERTY.signal .. '=' .. link.signal .. '&parley.uid=' .. link.handle .. '.' .. place
  local sender = string.match(rest or '', '[|&](traceparent=[%x-]+)') or ''
  store_signal(queue, job, {rest = '||' .. properties .. '&' .. sender, body = reply, may_go_unread = true})
end

-- signal_last gives the job the reply that ends a dialog. Its key says how many messages the service has handled, if that is known.
local function signal_last(queue, link, reply, rest)
  local conversation = conv_get(queue, link.handle)
  signal_workflow(queue, link, conversation and conversation.handled and 'last.' .. int(conversation.handled) or 'last', reply, rest)
end

-- detach takes an open link from its job, and notes how its endpoint is to end. The caller saves it.
function detach(queue, link, code, text)
  link.state, link.code, link.text = 'ending', code, text
  local job = job_of_link(queue, link)
  local first, last = find(job and job.dialogs or '', link.handle .. ' ', 1, true)
  if first then write_job(job, FIELD.dialogs, sub(job.dialogs, 1, first - 1) .. sub(job.dialogs, last + 1)) end
end

-- end_soon leaves the END to maintenance, since the far side may be in the middle of its own.
local function end_soon(queue, link, code, text)
  detach(queue, link, code, text)
  save_link(queue, link, the_time)
  charge(SINGLY, 0)
end

-- fail_dialog makes the workflow's calls on the dialog throw. The service gets the same Error, unless the endpoint has already failed or ended.
function fail_dialog(queue, handle, code, text, rest)
  local link = open_link(queue, handle)
  if not link then return end
  signal_last(queue, link, 'error ' .. code .. '\n' .. text, rest)
  end_soon(queue, link, code, text)
end

-- ended_by_operator returns the code and text of the END. Even a plain one makes the workflow's calls throw, so the service must compensate.
function ended_by_operator(queue, handle, code, text, is_cleanup)
  if code == '' and open_link(queue, handle) then code, text = is_cleanup and '-8426' or JOB_FAILED, 'an operator has ended the conversation' end
  fail_dialog(queue, handle, code, text)
  return code, text
end

-- hear_error takes the place of storing an Error, whose body error_body has written.
function hear_error(queue, handle, conversation, rest, body)
  local code, text = string.match(body, '<Code>(.-)</Code><Description>(.*)</Description>')
  conversation.st, queue.cvd[handle] = 'ER', true
  fail_dialog(queue, handle, code, (string.gsub(text, '&(%a+);', XML_ENTITIES)), rest)
end

-- hear_reply takes the place of storing a sequenced message, as arrive has it.
function hear_reply(queue, handle, conversation, message)
  call('HSET', queue.P .. 'dc', handle, int(conversation.rcv))
  local link = open_link(queue, handle)
  local job = link and job_of_link(queue, link)
  if not job then return 'stored' end
  conversation.handled = handled_in(message.rest)
  if conversation.lost then
    fail_dialog(queue, handle, JOB_FAILED, 'Redis has lost a reply in a failover')
  elseif message.k == 'D' then
    signal_last(queue, link, 'end\n', message.rest)
    end_soon(queue, link, '', '')
  elseif journal_has_room(job, #message.body + KEPT_FOR_STEPS) then
    local message_type = string.match(message.rest, '^[^|]*|([^|]*)')
    signal_workflow(queue, link, int(message.seq), 'message ' .. message_type .. '\n' .. message.body, message.rest)
  else
    fail_dialog(queue, handle, JOB_FAILED, "a reply does not fit in the workflow's journal; reply with a reference to the data")
  end
  return 'stored'
end

-- request_flush asks the service to say when it has handled all that was sent. While some of that is in transmission, txdone asks.
function request_flush(queue, handle)
  local conversation = conv_get(queue, handle)
  if not conversation or conversation.st ~= 'CO' then return end
  conversation.flush, queue.cvd[handle] = conversation.txn > 0 and conversation.snd or nil, true
  if not conversation.flush then send_on(queue, the_time, namespace(queue.P), queue.direct, handle, conversation, 'A', FLUSH_REQUEST, '') end
end

-- request_flushes is for the dialogs that a commit's position names by the ends of their handles. Its sends come first.
function request_flushes(queue, job, named)
  after_effects(function()
    for handle in string.gmatch(job.dialogs or '', '%S+') do
      if find(named, sub(handle, -12), 1, true) then request_flush(queue, handle) end
    end
  end)
end

-- hear_handled is arrive for the answer.
function hear_handled(queue, handle, message)
  local link = open_link(queue, handle)
  local job = link and unfinished(job_of_link(queue, link))
  if job then add_mail(queue, job, 'handled', handle, link.signal, int(handled_in(message.rest))) end
  return 'stored'
end

-- note_awaited_replies marks the endpoints on which a waiting job awaits one more message. A send has marked the others.
function note_awaited_replies(queue, job)
  local _, signals = lazy.pending_of(job)
  if not find(signals or '', SIGNAL_PREFIX, 1, true) then return end
  for handle in string.gmatch(job.dialogs, '%S+') do
    local conversation = conv_get(queue, handle)
    local link = conversation and conversation.rcv > 0 and not conversation.unanswered_since and open_link(queue, handle)
    if link and find(',' .. signals, ',' .. link.signal .. ',', 1, true) then
      conversation.unanswered_since, queue.cvd[handle] = the_time_text, true
    end
    charge(1, 0)
  end
end

-- ending_for returns the code and text with which the dialogs of a job in that final state end.
function ending_for(id, state)
  if state == 'completed' then return '', '' end
  if state == 'cancelled' then return JOB_CANCELLED, 'job ' .. plain_text(id) .. ' was cancelled' end
  return JOB_FAILED, 'job ' .. plain_text(id) .. (state and ' has failed' or ' is no longer known')
end

-- first_kept_call returns the number of the oldest call that waits as an early signal (job/jobdialogcalls.lua), or nil.
function first_kept_call(queue) return call('ZRANGE', queue.P .. JOB_KEY.early_of_job .. '=dialogs', '0', '0')[1] end

-- end_dialogs is for a job that ends without a last commit, as by a purge. A job has at most journal.MaxOpenDialogs.
function end_dialogs(queue, job, state)
  local handles, has_kept_calls = job.dialogs, first_kept_call(queue)
  write_job(job, FIELD.dialogs, '')
  for handle in string.gmatch(handles, '%S+') do
    local link = open_link(queue, handle)
    if link and has_kept_calls then
      save_link(queue, link, the_time) -- its check follows those calls, which may be its own
    elseif link then
      end_soon(queue, link, ending_for(job.id, state))
    end
  end
end
