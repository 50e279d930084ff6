-- link: lazy
-- journalgrowth: a full Redis lets running workflows and their children go on, since they must end to free memory. It begins no other workflow of a
-- queue whose journals grow, but one whose workflows end as fast as they begin still drains.
-- meta.journal_growth is the bytes that unfinished journals have gained since Redis became full. lazy/holdback.lua deletes it when that is over.
-- lib: holdback jobrecord flow
local ALLOWED_JOURNALS = 1048576

local function journal_growth(queue) return tonumber(call('HGET', queue.P .. 'meta', 'journal_growth') or 0) end

-- unfinished_journal_bytes is for a list like that of complete_job.
function unfinished_journal_bytes(workflows)
  local bytes = 0
  for _, workflow in ipairs(workflows) do
    local flow = workflow.job.flow and flow_of(workflow.job)
    if flow and not flow.outcome then bytes = bytes + flow.bytes end
  end
  return bytes
end

-- account_journals is for a commit on a full Redis. account_commits must follow, which notes in meta.held that Redis is full.
function account_journals(queue, effects, added)
  local before = journal_growth(queue)
  local growth = math.max(before + added, 0)
  effects.added = effects.added or 0
  call('HSET', queue.P .. 'meta', 'journal_growth', int(growth))
  if before <= ALLOWED_JOURNALS and growth > ALLOWED_JOURNALS then report_own_growth(queue) end
end

-- mark_unbegun tells the reader which of its jobs must not begin a workflow (model.PropertyRedisFull). Only their handler shows which would.
function mark_unbegun(hand)
  local queue = hand.c
  if not hold_state(queue).growth or journal_growth(queue) <= ALLOWED_JOURNALS then return end
  for i = 4, hand.nr, 2 do
    local number = job_number_in(hand.reply[i])
    local record = number and read_fields(record_of(queue.P, number), FIELD.flow, FIELD.parent, FIELD.cancel)
    if record and not (record[1] or record[2] or record[3]) then hand.reply[i] = hand.reply[i] .. '&parley.redis_full=1' end
  end
end
