-- link: lazy
-- jobdialogcalls: what a workflow and maintenance do with its endpoints (job/jobdialog.lua). A call has the form of a signal to an id that no job
-- can have (effect/workflowdialog.go). Release 0.7 kept the calls in its receipts as early signals, and later calls wait behind those.
-- lib: jobdialog
local CALLS_ID = '=dialogs'
local LINGER = 30 * 60 * 1000 -- ms for which the service's closed endpoint still leads to the job
local NOT_KNOWN = 'the conversation has been ended or lost'

local function lifetime_end(queue, link) return tonumber(ep_get(queue, link.handle).expires) end

-- end_endpoint is for a link that is ending.
local function end_endpoint(queue, link, context)
  local handle, conversation = link.handle, conv_get(queue, link.handle)
  if conversation then
    local cleanup, keeps_sent = false, true -- after a failover, the service's database may already have a request that is still in transmission
    local properties = (context == '' and '' or context .. '&') .. 'parley.uid=' .. derive_uid(handle, 'end' .. link.code)
    end_conversation(queue, the_time, namespace(queue.P), queue.direct, handle, conversation, link.code, link.text, cleanup, properties, keeps_sent)
  end
  link.state, link.text = 'ended', ''
  save_link(queue, link, the_time + LINGER)
end

local function begin_dialog(queue, job, link, service, far_service, contract, lifetime)
  local handle, expires = link.handle, lifetime ~= '' and int(the_time + lifetime) or ''
  create_endpoint(queue, the_time, handle, 'I', service, far_service, '', contract, expires, 'g:' .. handle, 'SO', '5')
  save_link(queue, link, lifetime_end(queue, link))
  if job then write_job(job, FIELD.dialogs, (job.dialogs or '') .. handle .. ' ') end
end

-- send_request fails the dialog with code and text if the service would reject the message.
local function send_request(queue, link, rest, body, code, text)
  local conversation = conv_get(queue, link.handle)
  if not conversation then return fail_dialog(queue, link.handle, '-8426', NOT_KNOWN) end
  if code ~= '' then return fail_dialog(queue, link.handle, code, plain_text(text)) end
  send_on(queue, the_time, namespace(queue.P), queue.direct, link.handle, conversation, 'S', rest, body, '', '')
end

local function apply_call(queue, encoded, receipts_job)
  local _, last, line, rest = find(encoded, '^([^\n]*)\n([^\n]*)\n')
  local values, body = fields(line), sub(encoded, last + 1)
  local verb, conversation_id, id, uid, signal = unpack(values)
  local handle = queue.qn .. sub(conversation_id, 9)
  local link = link_of(queue, handle)
  if not link then
    local job = receipts_job or job_answering_to(queue, id, uid)
    link = {handle = handle, id = id, uid = job and job.uid or uid, signal = signal, state = 'open', code = '', text = ''}
    if verb == 'begin' then begin_dialog(queue, job, link, unpack(values, 6)) end
    if verb == 'send' then signal_workflow(queue, link, 'last', 'error -8426\n' .. NOT_KNOWN) end
  elseif link.state == 'open' and verb == 'send' then
    send_request(queue, link, rest, body, unpack(values, 6))
  elseif link.state == 'open' and verb == 'end' then
    detach(queue, link, values[6], body)
    end_endpoint(queue, link, rest)
  end
end

-- take_dialog_call reports whether the effect Q with these arguments is a call, and if so applies it, or keeps it behind earlier ones.
function take_dialog_call(queue, receipts_job, ttl, rest, body)
  if sub(rest, 1, #CALLS_ID) ~= CALLS_ID then return false end
  if first_kept_call(queue) then
    keep_early_signal(queue, {ttl = ttl, rest = rest, body = body})
  else
    apply_call(queue, body, receipts_job)
  end
  return true
end

-- apply_kept_calls works while the budget lasts, and reports whether none is left.
function apply_kept_calls(queue)
  next_task()
  while true do
    local first = first_kept_call(queue)
    if not first or exhausted() then return not first end
    local kept = early_signal(queue, first)
    remove_early_signal(queue, first, kept)
    if kept then apply_call(queue, kept.body) else call('ZREM', queue.P .. JOB_KEY.early_of_job .. CALLS_ID, first) end
  end
end

local function check_open_link(queue, link)
  local handle, job, conversation = link.handle, job_of_link(queue, link), conv_get(queue, link.handle)
  local expiry = conversation and lifetime_end(queue, link)
  if not unfinished(job) then
    detach(queue, link, ending_for(link.id, job and job.state))
    end_endpoint(queue, link, '')
  elseif expiry and expiry <= the_time then
    hear_error(queue, handle, conversation, '', error_body('-8489', 'The dialog has exceeded the specified LIFETIME.'))
  elseif not conversation or conversation.st == 'ER' then
    fail_dialog(queue, handle, '-8426', NOT_KNOWN)
  else
    save_link(queue, link, lifetime_end(queue, link))
  end
end

-- check_dialog is for a member of jobs:dialogchecks that is due.
function check_dialog(queue, handle)
  local link = link_of(queue, handle)
  call('ZREM', queue.P .. JOB_KEY.dialog_checks, handle)
  if not link then return end
  if link.state == 'open' then
    check_open_link(queue, link)
  elseif link.state == 'ending' then
    end_endpoint(queue, link, '')
  else
    call('HDEL', queue.P .. JOB_KEY.dialogs, handle)
  end
end
