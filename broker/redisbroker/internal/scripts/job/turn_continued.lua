-- link: lazy
-- turn_continued: a workflow whose next step is due stays with its reader. Its lock does not change, and its next message goes straight into
-- the reply instead of through the session's backlog. If its last message came that way too, the same entry is delivered again, with a new
-- time and uid. turn leaves such entries in the stream until it knows, and lists their refs in the set unconsumed.
local KEPT_FOR = 1000 -- ms. After a crash or a retry, the message has the stored time, so its wait may seem this much longer
local OWN_HEADER = '^([^|]*|0|||)(%d+)'

-- may_keep_message is false with a database, whose inbox needs a stored uid for each step, and with output, which is filed by message.
function may_keep_message(job, header, reader)
  if job.attempts ~= '1' or job.output or has_inbox(reader) or not job.kept or string.match(job.kept, '^%d+') ~= job.message then return false end
  local _, stored_at = string.match(header, OWN_HEADER)
  return stored_at and the_time - stored_at < KEPT_FOR
end

-- keep_message makes a committed message ready again, and returns the header of its next delivery. It takes a sequence number as a new one
-- would, since the queue's traffic is counted by those.
local function keep_message(queue, job, header)
  local _, last, before_time = find(header, OWN_HEADER)
  write_job(job, FIELD.kept, job.message .. ' ' .. job.uid .. '.' .. number(queue, nil) .. '.' .. the_time_text)
  job.is_continued, queue.ready, queue.bytes = true, queue.ready + 1, queue.bytes + size_of(header, '')
  charge(1, #header)
  return before_time .. the_time_text .. sub(header, last + 1)
end

-- hand_continued gives a message to each workflow that continue_workflow has left in continued. It returns the set of groups that it delivered;
-- the messages of the others wait as usual.
function hand_continued(hand, effects, may_deliver, hot_groups)
  local queue, delivered, ids, others, spent = hand.c, {}, {}, {}, {}
  for _, workflow in ipairs(effects.continued) do
    local job, header = workflow.job, workflow.header
    local group, is_unconsumed = 's:' .. job.id, effects.unconsumed[job.ref]
    local may_stay = may_deliver and queue.lock[group] == hand.me and not hot_groups[group]
    local free_slot = may_stay and slot(hand, false)
    if is_unconsumed and not free_slot then spent[#spent + 1] = job.ref end
    if not free_slot then
      others[#others + 1] = workflow
    elseif is_unconsumed then
      header = keep_message(queue, job, header)
    else
      local id
      id, header = store_next_step(queue, job, next_rest(queue, job, header))
      ids[id] = true
    end
    if free_slot then keep(hand, free_slot, group, {{job.ref, header, ''}}, true) end
    delivered[group] = free_slot and true or nil
  end
  consume(queue, spent, 1, #spent)
  if next(ids) then read_own(queue, 'back', hand.me, ids) end
  for _, workflow in ipairs(others) do file_next_step(queue, workflow.job, next_rest(queue, workflow.job, workflow.header)) end
  return delivered
end
