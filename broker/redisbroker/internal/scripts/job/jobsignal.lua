-- link: lazy
-- jobsignal: signals and cancels that travel as messages (record.WithSignal). Such a message has the id of its job, and
-- the property parley.signal or parley.cancel. Its uid is the signal's key, and its time to live is how long it waits
-- for the job (job/earlysignals.lua). One that its job cannot take becomes a transfer dead letter.
-- lib: reach gate workflow earlysignals used handover
local MAX_UNREAD = 1000 -- MaxUnreadSignals in package broker
local TRACED_SIGNALS = 16 -- for so many signals in its mail, a job's record has the sender's traceparent
local DEFAULT_WAIT = '3600000' -- DefaultSignalWait
local MUST_BE_READ = 'must_' -- begins the key of a signal that is dead-lettered if its workflow ends first
local CAME_WITH_START = 'must_start.' -- the same for one whose start was a duplicate; job/handover.lua may give it to the next job
local FOR_STEPS, SMALL_SIGNAL = 2097152, 256 -- bytes of the journal that only small signals may take, so that a flood cannot fill it

local function signal_uid(m) return string.match(m.rest, '&parley%.uid=([^&]*)') end

function signal_job_id(m) return string.match(m.rest, '^[^|,]*') end

-- was_used reports whether a commit that Redis lost had read the signal or cancel with that uid; see job/used.lua.
local function was_used(c, job_id, uid) return c.swept and call('ZSCORE', c.P .. JOB_KEY.used, job_id .. '|' .. uid) end

function is_repeated_signal(c, m) return was_used(c, signal_job_id(m), signal_uid(m)) end

-- signal_name is nil for a cancel.
function signal_name(m) return string.match(m.rest, '[|&]' .. PATTERN.signal .. '=([^&]*)') end

-- awaits_signal reports whether the job waits for a signal with the name of m. After a commit of an older host, only the field waits tells, in
-- words that m carries too.
local function awaits_signal(job, m)
  local _, awaited = pending_of(job)
  if awaited then return find(',' .. awaited, ',' .. signal_name(m) .. ',', 1, true) end
  local words = string.match(m.rest, '&' .. PATTERN.awaited .. '=([^&]*)')
  return find(read_field(job, FIELD.waits) or '', words, 1, true)
end

-- signal_limit returns TOO_MANY or TOO_LARGE if an unfinished job has no room for m. Its second result says that m is
-- exempt from the queue's max_size.
function signal_limit(job, m)
  if not signal_name(m) then return nil, true end
  local in_mail = tonumber(read_field(job, FIELD.signals) or 0)
  -- Unread signals go only when the job goes on, so no limit may keep out the one that it awaits. The mail bounds those.
  local is_awaited = awaits_signal(job, m)
  local unread = in_mail + (job.flow and flow_of(job).signals or 0)
  if unread >= MAX_UNREAD and not (is_awaited and in_mail <= MAX_UNREAD) then return 'TOO_MANY' end
  local is_next = is_awaited and in_mail == 0
  local reserved = #m.body > SMALL_SIGNAL and not is_next and FOR_STEPS or 0
  if not journal_has_room(job, #m.body + reserved) then return 'TOO_LARGE' end
  return nil, is_next
end

function signal_size(m) return #(signal_name(m) or 'cancel') + #m.body end

-- signal_quota_needed is how many bytes of max_size must be free for m.
function signal_quota_needed(c, m)
  local job = unfinished(job_with_id(c, signal_job_id(m)))
  if not job then return signal_size(m) end
  if job.flow and flow_of(job).outcome then return 0 end -- its last commit returns the unread ones, which were accepted before
  local _, is_exempt = signal_limit(job, m)
  return is_exempt and 0 or signal_size(m)
end

-- signal_rejection returns the reason and description of a dead letter if the job cannot take m.
local function signal_rejection(job, m)
  local is_cancel = not signal_name(m)
  if is_cancel and job.state == 'cancelled' then return end
  if not unfinished(job) then return 'JobEnded', 'job ' .. job.id .. ' has ended as ' .. job.state end
  if is_cancel and is_behind_database(job) then
    return 'ReceiptLost', 'job ' .. job.id .. ' may have completed in its database, so only an operator can cancel it'
  end
  if signal_limit(job, m) then
    return 'JournalLimitExceeded', 'job ' .. job.id .. ' has no room for more signals until it awaits some, or restarts'
  end
end

-- signal_refusal is refusal (lazy/reach.lua) for a signal. m.resubmitted_from is the queue that has it as a dead letter.
function signal_refusal(t, q, now, m)
  if not t.jobs then return 'NotAJobQueue', 'the queue ' .. q .. ' has no jobs' end
  local job = m.resubmitted_from and job_with_id(t, signal_job_id(m))
  if job then
    local reason, description = signal_rejection(job, m)
    if reason then return reason, description end
  end
  if t.status == 'off' or m.resubmitted_from == t then return end
  local size = signal_quota_needed(t, m)
  local full = size > 0 and no_room(t, now, size, m.claim)
  if full then return 'ForwardDestinationQuotaExceeded', 'the queue ' .. full end
end

-- note_early_cancel records a cancel that has waited for its job, since it may have been meant for an evicted job with that id.
local function note_early_cancel(job, m)
  if job.cancel or not m.arrived or m.arrived > tonumber(read_field(job, FIELD.created)) then return end
  local caller = string.match(m.rest, '&' .. PATTERN.caller .. '=([^&]*)') or ''
  store_fields(job, FIELD.early_cancel, int(m.arrived) .. ',' .. caller)
end

local function cancel_with_follower(c, job, m)
  note_early_cancel(job, m)
  if not job.cancel then event(c, the_time, 'job_cancelled', 'message_id', job.id, 'client', 'handler') end
  if c.swept then write_job(job, FIELD.cancelled_by, signal_uid(m)) end
  local follower = job.next and job_numbered(c, job.next)
  if follower then
    update_job(c, job, FIELD.took, follower.uid)
    request_cancel(c, follower)
  end
  request_cancel(c, job)
end

-- signal_key is what a workflow's journal knows m by.
function signal_key(m) return (m.may_go_unread and '' or m.start and CAME_WITH_START or MUST_BE_READ) .. signal_uid(m) end

function came_with_start(key) return sub(key, 1, #CAME_WITH_START) == CAME_WITH_START end

-- store_signal adds m to the mail of an unfinished job, whatever its limits.
function store_signal(c, job, m)
  if has_quota(c) then count_signal(c, job, signal_size(m)) end
  local in_mail, key = add_to_field(job, FIELD.signals, '1'), signal_key(m)
  local sender = in_mail <= TRACED_SIGNALS and string.match(m.rest, '[|&]traceparent=([%x-]+)')
  if sender then store_new_field(job, FIELD.sender .. key, sender) end
  add_mail(c, job, 'signal', key, signal_name(m), m.body, string.match(m.rest, '&' .. PATTERN.sent .. '=(%d+)'))
end

-- apply_signal gives m to a job in any state, or dead-letters it. m.start is the start that came with it, if that was dropped as a duplicate.
function apply_signal(c, job, m)
  local reason, description = signal_rejection(job, m)
  if reason then return undelivered(c, the_time, c.name, m, reason, description) end
  if not signal_name(m) then return unfinished(job) and cancel_with_follower(c, job, m) end
  if m.start then keep_start(job, m.start) end
  store_signal(c, job, m)
end

-- unread_signals returns the signals in the mail of a workflow that ends, unless they may go unread. The limits of a journal bound them.
function unread_signals(c, job)
  local unread = {}
  for _, item in ipairs(call('LRANGE', mail_key(job), '0', '-1')) do
    charge(SINGLY, #item)
    local _, last, key, name = find(item, '^signal|(' .. MUST_BE_READ .. '[^|]*)|%d+|([^|]*)|')
    local uid = last and uid_of_key(key)
    if uid and not was_used(c, job.id, uid) then
      local rest = job.id .. '||' .. PROPERTY.signal .. '=' .. name .. '&' .. PROPERTY.awaited .. '=' .. name .. '&parley.uid=' .. uid
      unread[#unread + 1] = {owner = '', ttl = DEFAULT_WAIT, rest = rest, body = sub(item, last + 1), key = key}
    end
  end
  return unread
end

-- deliver_signal applies m, or keeps it until its job exists and has all earlier signals.
function deliver_signal(c, m)
  if is_repeated_signal(c, m) then return end
  local id = signal_job_id(m)
  local job = job_with_id(c, id)
  if job and release_early_signals(c, id) then apply_signal(c, job, m) else keep_early_signal(c, m) end
end

-- start_signal_rejection says why a start and its signal m must both be rejected. It only reads.
function start_signal_rejection(c, start_rest, is_duplicate, m)
  if not is_duplicate then return signal_limit(record_of(c.P, 'new'), m) end
  local job = unfinished(job_with_id(c, signal_job_id(m)))
  if not job then return 'ENDED' end
  local _, owner = start_options(start_rest)
  if owner ~= '' and owner ~= read_field(job, FIELD.owner) then return 'OTHER_OWNER' end
  return signal_limit(job, m)
end
