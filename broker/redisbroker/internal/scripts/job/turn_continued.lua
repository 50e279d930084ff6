-- link: lazy
-- turn_continued: a workflow whose next step is due stays with its reader. Its lock does not change, and its next message goes straight into
-- the reply instead of through the session's backlog.

-- hand_continued gives a message to each workflow that continue_workflow has left in continued. It returns the set of groups that it delivered;
-- the messages of the others wait as usual.
function hand_continued(hand, continued, may_deliver, hot_groups)
  local queue, delivered, ids, others = hand.c, {}, {}, {}
  for _, workflow in ipairs(continued) do
    local group = 's:' .. workflow.job.id
    local may_stay = may_deliver and queue.lock[group] == hand.me and not hot_groups[group]
    local free_slot = may_stay and slot(hand, false)
    if free_slot then
      local id, header = store_next_step(queue, workflow.job, workflow.rest)
      keep(hand, free_slot, group, {{workflow.job.ref, header, ''}}, true)
      delivered[group], ids[id] = true, true
    else
      others[#others + 1] = workflow
    end
  end
  if next(ids) then read_own(queue, 'back', hand.me, ids) end
  for _, workflow in ipairs(others) do file_next_step(queue, workflow.job, workflow.rest) end
  return delivered
end
