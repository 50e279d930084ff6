-- link: lazy
-- jobhash: the only part that runs commands on a job's record. A record is any table with a key: a job of job/jobrecord.lua, or the result
-- of record_of, which has read nothing. A field that is not set reads as false.
-- These functions do not update the attributes of a job, so use write_job for a field that job/jobrecord.lua loads.

function record_key(prefix, number) return prefix .. JOB_KEY.record .. number end
function record_of(prefix, number) return {number = number, key = record_key(prefix, number)} end

function journal_key(record) return record.key .. JOB_KEY.journal_suffix end
function mail_key(record) return record.key .. JOB_KEY.mail_suffix end

function has_record(record) return call('EXISTS', record.key) == 1 end
function has_field(record, name) return call('HEXISTS', record.key, name) == 1 end
function read_field(record, name) return call('HGET', record.key, name) end

-- read_fields returns a list with the value of each name.
function read_fields(record, ...) return call('HMGET', record.key, ...) end

-- read_many_fields and delete_many_fields take a list of any length.
function read_many_fields(record, names) return hmget(record.key, names, #names) end
function delete_many_fields(record, names) hdel(record.key, names, #names) end

-- store_fields takes names and values in turn.
function store_fields(record, ...) call('HSET', record.key, ...) end

-- store_new_field leaves a field that is set already, and reports whether it was new.
function store_new_field(record, name, value) return call('HSETNX', record.key, name, value) == 1 end

-- try_store_field reports false instead of failing the script, as when Redis is full.
function try_store_field(record, name, value) return type(pcall_('HSET', record.key, name, value)) ~= 'table' end

-- add_to_field returns the sum.
function add_to_field(record, name, change) return call('HINCRBY', record.key, name, change) end

function delete_fields(record, ...) call('HDEL', record.key, ...) end

-- delete_records uses UNLINK, because a record with output has many fields.
function delete_records(records)
  local keys = {}
  for i, record in ipairs(records) do keys[i] = record.key end
  call('UNLINK', unpack(keys))
end
