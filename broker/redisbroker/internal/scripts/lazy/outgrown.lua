-- link: lazy
-- outgrown: the mark of a template's plugin that has more than its share of Redis and still grows (package memoryshare). While it lasts, the queue
-- takes only the plugin's own sends. If the plugin grows all the same, its delivery stops too.
-- meta.outgrown is the end of the mark|the plugin's bytes when it last began to run, 0 if an attempt did not fit|when it may get a trial, 0 while it
-- runs|the last pause before a trial|the queue that has most of its bytes. Hosts renew it, so it ends by itself if none does.

function parse_outgrown(text)
  local ends, bytes, trial_at, pause, where = string.match(text or '', '^(%d+)|(%d+)|(%d+)|(%d+)|(.*)$')
  return ends and {ends = tonumber(ends), bytes = tonumber(bytes), trial_at = tonumber(trial_at), pause = tonumber(pause), where = where}
end

function is_outgrown(queue)
  local mark = parse_outgrown(queue.outgrown)
  return mark and mark.ends > the_time
end

function is_stopped_for_memory(queue) return is_outgrown(queue) and parse_outgrown(queue.outgrown).trial_at > 0 end
