-- numbering: sequence numbers are reused after Redis has lost its last writes, and after a queue is created again. So the argument that has
-- a number may go on with a space and a proof of what it meant: the message's id, or for a plan, the queue's numbering.
-- lib: history

-- split_number returns the number in an argument, and its proof or ''.
local function split_number(argument) return string.match(argument, '^(%S*) ?(.*)$') end

-- numbering_of changes whenever numbers of the queue or sub-queue may have been reused.
local function numbering_of(queue)
  local main_prefix = queue.kind == 'q' and queue.P or sub(queue.P, 1, -3)
  local queue_number, server_name = call('HGET', main_prefix .. 'meta', 'qn') or '', server()
  return server_name == '' and queue_number or queue_number .. '|' .. server_name
end

local function is_renumbered(queue, planned) return planned ~= '' and planned ~= numbering_of(queue) end

-- scheduled_id is the escaped id of a scheduled message, or nil.
local function scheduled_id(queue, number) return string.match(call('HGET', queue.P .. 'schm', number) or '', '^[^\n]*\n[^\n]*\n([^|,]*)') end
