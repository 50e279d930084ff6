-- link: lazy
-- jobhash: the only part that runs commands on a job's record. A record is any table with a prefix, a number and a key: a job of
-- job/jobrecord.lua, or the result of record_of, which has read nothing. A field that is not set reads as false.
-- These functions do not update the attributes of a job, so use write_job for a field that job/jobrecord.lua loads.
--
-- The fields that most jobs have are packed, so that one command serves all jobs of a call. A pack is a field of jobs:states or jobs:starts,
-- named by the job's number, with one line for each slot. Other fields, and values that do not fit a slot, are in the job's own hash.
-- catalog.ReadJob reads the same form.
local UNSET, EMPTY, IN_OWN_HASH = '', '=', '>'
local SLOT_BYTES = 1024
local STATE_SLOTS = {
  [FIELD.state] = 1, [FIELD.attempts] = 2, [FIELD.started] = 3, [FIELD.finished] = 4, [FIELD.ended_by] = 5, [FIELD.result_type] = 6,
  [FIELD.ref] = 8, [FIELD.large] = 9, [FIELD.flow] = 10, [FIELD.waits] = 11, [FIELD.pending] = 12, [FIELD.kept] = 13, [FIELD.digest] = 14,
  [FIELD.message] = 15, [FIELD.uid] = 16, [FIELD.id] = 17, [FIELD.size] = 18, [FIELD.result] = 19,
}
local OWN_HASH_SLOT = 7 -- of the state: 1 once the job has had a hash of its own
local START_SLOTS = {[FIELD.created] = 1, [FIELD.trace] = 2, [FIELD.owner] = 3, [FIELD.header] = 4, [FIELD.input] = 5}
local STATE_PATTERN = '^' .. string.rep('([^\n]*)\n', 18) .. '(.*)' -- only the last slot may have line breaks
local START_PATTERN = '^' .. string.rep('([^\n]*)\n', 4) .. '(.*)'

-- A plain job has no slot set from result_type to digest. Its usual changes edit the text, which is much cheaper than decoding it.
local PLAIN_SLOTS = '\n\n\n\n\n\n\n\n\n\n'
local FRESH = 'active\n\n\n\n' .. PLAIN_SLOTS
local FIRST_ATTEMPT_PATTERN = '^active\n1\n(%d+)\n\n' .. PLAIN_SLOTS .. '(%d+)\n([^\n]*)\n'

local queues = {} -- by prefix, what this call has read of its two hashes. A pack stays a text until a slot is asked for
local is_deferring = false

local function hashes_of(prefix)
  queues[prefix] = queues[prefix] or {
    states = {key = prefix .. JOB_KEY.states, pattern = STATE_PATTERN, blank = string.rep('\n', 18), packs = {}, unwritten = {}},
    starts = {key = prefix .. JOB_KEY.starts, pattern = START_PATTERN, blank = string.rep('\n', 4), packs = {}, unwritten = {}},
  }
  return queues[prefix]
end

function record_of(prefix, number) return {prefix = prefix, number = number, key = prefix .. JOB_KEY.record .. number} end

function journal_key(record) return record.key .. JOB_KEY.journal_suffix end
function mail_key(record) return record.key .. JOB_KEY.mail_suffix end

-- packed_fields returns the names that have a slot.
function packed_fields()
  local names = {}
  for name in pairs(STATE_SLOTS) do names[#names + 1] = name end
  for name in pairs(START_SLOTS) do names[#names + 1] = name end
  table.sort(names)
  return names
end

-- slots_of decodes a pack. One that is missing or damaged has no slot set.
local function slots_of(hash, number)
  local pack = hash.packs[number] or call('HGET', hash.key, number)
  if type(pack) == 'table' then return pack end
  pack = {string.match(pack or hash.blank, hash.pattern)}
  hash.packs[number] = pack[1] and pack or {string.match(hash.blank, hash.pattern)}
  return hash.packs[number]
end

local function state_of(record) return slots_of(hashes_of(record.prefix).states, record.number) end
local function start_of(record) return slots_of(hashes_of(record.prefix).starts, record.number) end

local function load_packs(hash, numbers)
  local packs, missing, count = hash.packs, {}, 0
  for i = 1, #numbers do
    if numbers[i] and not packs[numbers[i]] then count, missing[count + 1] = count + 1, numbers[i] end
  end
  for i, text in ipairs(hmget(hash.key, missing, count)) do packs[missing[i]] = text or hash.blank end
end

-- load_states and load_starts read the packs of many jobs in one command. They skip a number that is false.
function load_states(prefix, numbers) load_packs(hashes_of(prefix).states, numbers) end
function load_starts(prefix, numbers) load_packs(hashes_of(prefix).starts, numbers) end

-- new_record_of is record_of for a job that is being created, so there is nothing to read.
function new_record_of(prefix, number)
  for _, hash in pairs(hashes_of(prefix)) do hash.packs[number] = hash.blank end
  return record_of(prefix, number)
end

local function text_of(pack) return type(pack) == 'table' and table.concat(pack, '\n') or pack end

local function write_pack(hash, number)
  if is_deferring then hash.unwritten[number] = true else call('HSET', hash.key, number, text_of(hash.packs[number])) end
end

-- defer_records holds the writes of packs back until flush_records. The caller must not count on such a write to fail on a full Redis.
function defer_records() is_deferring = true end

function flush_records()
  for _, hashes in pairs(queues) do
    for _, hash in ipairs({hashes.states, hashes.starts}) do
      local list, count = {}, 0
      for number in pairs(hash.unwritten) do
        list[count + 1], list[count + 2], count = number, text_of(hash.packs[number]), count + 2
      end
      hset(hash.key, list, count)
      hash.unwritten = {}
    end
  end
  is_deferring = false
end

-- start_plain_record notes the first attempt of a plain job whose state load_states has read, and reports false for any other job.
function start_plain_record(prefix, number)
  local hash = hashes_of(prefix).states
  local text = hash.packs[number]
  if type(text) ~= 'string' or sub(text, 1, #FRESH) ~= FRESH then return false end
  hash.packs[number] = 'active\n1\n' .. the_time_text .. sub(text, #'active\n\n' + 1)
  write_pack(hash, number)
  return true
end

-- slot_text returns what stands in a slot for a value, which is false to unset it.
local function slot_text(value, is_last)
  if not value then return UNSET end
  if value == '' then return EMPTY end
  local fits = #value <= SLOT_BYTES and value ~= EMPTY and value ~= IN_OWN_HASH and (is_last or not find(value, '\n', 1, true))
  return fits and value or IN_OWN_HASH
end

-- complete_plain_record completes a plain job in its first attempt, if ref is its message, and returns its uid. It returns nothing for any other
-- job, and for one that this call has decoded, since a table of job/jobrecord.lua may stand for it.
function complete_plain_record(prefix, number, ref, version)
  local hash = hashes_of(prefix).states
  local text = hash.packs[number]
  if type(text) ~= 'string' then return end
  local _, before_id, started, message, uid = find(text, FIRST_ATTEMPT_PATTERN)
  local lacks_result = started and find(text, '\n', before_id + 1, true) == #text - 1
  if not lacks_result or ref ~= message .. '-0' then return end
  hash.packs[number] = 'completed\n1\n' .. started .. '\n' .. the_time_text .. '\n' .. (version or UNSET) .. PLAIN_SLOTS .. sub(text, before_id - #uid - #message - 1)
  write_pack(hash, number)
  return uid
end

-- add_plain_result follows complete_plain_record once. It reports false if the result needs store_fields.
function add_plain_result(prefix, number, result)
  local hash, slot = hashes_of(prefix).states, slot_text(result, true)
  local text = hash.packs[number]
  if type(text) ~= 'string' or slot == IN_OWN_HASH then return false end
  hash.packs[number] = sub(text, 1, -2) .. int(#result) .. '\n' .. slot
  write_pack(hash, number)
  return true
end

-- note_own_hash follows a write to the job's own hash.
function note_own_hash(record)
  local state = state_of(record)
  if state[OWN_HASH_SLOT] ~= UNSET then return end
  state[OWN_HASH_SLOT] = '1'
  write_pack(hashes_of(record.prefix).states, record.number)
end

-- read_fields returns a list with the value of each name.
function read_fields(record, ...)
  local values, state, own_names, own_places = {...}, state_of(record), nil, nil
  local unpacked = state[OWN_HASH_SLOT] == UNSET and UNSET or IN_OWN_HASH
  for i = 1, #values do
    local name = values[i]
    local value = state[STATE_SLOTS[name]] or START_SLOTS[name] and start_of(record)[START_SLOTS[name]] or unpacked
    if value == IN_OWN_HASH then
      own_names, own_places = own_names or {}, own_places or {}
      own_names[#own_names + 1], own_places[#own_places + 1] = name, i
    end
    values[i] = value ~= UNSET and (value == EMPTY and '' or value)
  end
  if own_names then
    for i, value in ipairs(call('HMGET', record.key, unpack(own_names))) do values[own_places[i]] = value end
  end
  return values
end

function read_field(record, name) return read_fields(record, name)[1] end
function has_field(record, name) return read_field(record, name) ~= false end
function has_record(record) return state_of(record)[STATE_SLOTS[FIELD.id]] ~= UNSET end

-- change_fields takes a list of names and values in turn.
function change_fields(record, changes)
  local state = state_of(record)
  local own, is_state_changed, is_start_changed
  for i = 1, #changes, 2 do
    local name, value = changes[i], changes[i + 1]
    local slot = STATE_SLOTS[name] or START_SLOTS[name]
    local pack = slot and (STATE_SLOTS[name] and state or start_of(record))
    local text = slot and slot_text(value and value .. '', slot == #pack)
    if value and (not slot or text == IN_OWN_HASH) then
      own = own or {}
      own[#own + 1], own[#own + 2] = name, value
    end
    if slot and pack[slot] ~= text then
      if pack[slot] == IN_OWN_HASH then call('HDEL', record.key, name) end
      pack[slot] = text
      if STATE_SLOTS[name] then is_state_changed = true else is_start_changed = true end
    end
  end
  if own then call('HSET', record.key, unpack(own)) end
  if is_state_changed then write_pack(hashes_of(record.prefix).states, record.number) end
  if is_start_changed then write_pack(hashes_of(record.prefix).starts, record.number) end
  if own then note_own_hash(record) end
end

-- store_fields takes names and values in turn.
function store_fields(record, ...) change_fields(record, {...}) end

-- delete_fields begins with a write that a full Redis allows.
function delete_fields(record, ...)
  call('HDEL', record.key, ...)
  local changes = {}
  for i, name in ipairs({...}) do changes[2 * i - 1], changes[2 * i] = name, false end
  change_fields(record, changes)
end

-- The functions from here to add_to_field are only for fields without a slot. read_many_fields and delete_many_fields take a list of any length.
function read_many_fields(record, names) return hmget(record.key, names, #names) end
function delete_many_fields(record, names) hdel(record.key, names, #names) end

-- store_new_field leaves a field that is set already, and reports whether it was new.
function store_new_field(record, name, value)
  local is_new = call('HSETNX', record.key, name, value) == 1
  note_own_hash(record)
  return is_new
end

-- try_store_field reports false instead of failing the script, as when Redis is full.
function try_store_field(record, name, value)
  local is_stored = type(pcall_('HSET', record.key, name, value)) ~= 'table'
  if is_stored then note_own_hash(record) end
  return is_stored
end

-- add_to_field returns the sum.
function add_to_field(record, name, change)
  local sum = call('HINCRBY', record.key, name, change)
  note_own_hash(record)
  return sum
end

-- delete_records is for records of one queue. It uses UNLINK, because a record with output has many fields.
function delete_records(records)
  local keys, numbers = {}, {}
  for i, record in ipairs(records) do keys[i], numbers[i] = record.key, record.number end
  call('UNLINK', unpack(keys))
  for _, hash in pairs(hashes_of(records[1].prefix)) do
    hdel(hash.key, numbers, #numbers)
    for _, number in ipairs(numbers) do hash.packs[number], hash.unwritten[number] = nil, nil end
  end
end
