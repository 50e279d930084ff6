-- link: lazy
-- runs: handing out consecutive messages of a session in one call, each as a unit of its own. The reader runs them in order in one slot and settles them
-- in one call. The first is the head; the others, its followers, each use up one of the places that the reader offered.

-- plan_runs gives each group of list its length, top, while places last, and frees the others. A few long runs cost less than many short ones.
function plan_runs(H, list, places)
  local c, planned = H.c, {}
  for _, x in ipairs(list) do
    local _, _, waiting = lock_parse(lock_get(c, x.g))
    if places > 0 then
      x.top = byte(x.g, 1) == 115 and math.max(1, math.min(waiting, H.run, places)) or 1
      places = places - x.top
      planned[#planned + 1] = x
    elseif x.was_served then
      end_turn(c, x.g, waiting)
    else
      free(c, x.g, waiting)
    end
  end
  return planned
end

-- place_followers takes n places from the end, so that heads still go to the slots in turn.
function place_followers(H, n)
  H.n = math.max(H.used, H.n - n)
  H.places = math.max(H.n, H.places - n)
  H.followers = H.followers + n
end

-- read_ahead files three pages of unread entries, after a read whose entries were mostly filed, and reports whether there may be more. That costs less
-- per message than small reads, and longer backlogs make longer runs. The place for new arrivals goes to the group that became ready last,
-- not to one that has just had its turn.
function read_ahead(H)
  local more = file_all(H.c, H.now, 3 * H.page)
  local newest = left(H) > 0 and call('ZRANGE', H.c.P .. 'ready', int(5e14 + H.c.seq), '-inf', 'BYSCORE', 'REV', 'LIMIT', '0', '1')[1]
  if newest then
    call('ZREM', H.c.P .. 'ready', newest)
    hand_groups(H, {{g = newest}}, 1)
  end
  return more
end

-- emit_run records a run as two units, the followers before the head. If the reader dies, reap then finds several units in the slot, so it counts none,
-- and returns each to the front of the backlog in turn, which restores their order.
function emit_run(H, slot, g, items)
  emit(H, slot, g, copy_of(items, 2, #items - 1))
  emit(H, slot, g, {items[1]})
end

-- return_followers puts the followers of a unit that did not commit back in the backlog, uncounted. refs has them by group. The locks stay with the
-- reader until that unit is settled.
function return_followers(c, me, refs)
  for g, list in pairs(refs) do
    lock_set(c, g, lock_value(me, back_group(c, g, list, 'backlog')))
    c.locked, c.ready = c.locked - #list, c.ready + #list
  end
end
