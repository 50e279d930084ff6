-- link: lazy
-- jobcopies: the recent copies to the history, which a failover of the database may undo. meta.jobcopies has a line "jobs time witness" for
-- each, oldest first. The witness names its last row. A database loses only its latest commits, so that row vouches for all before it.
local REMEMBERED = 50 * 60 * 1000 -- ms. For an hour, the database can tell a forgotten row from a lost one.
local UNMERGED = 16

function parse_copies(stored)
  local copies = {}
  for jobs, time, witness in string.gmatch(stored, '(%d+) (%d+) ([^\n]+)') do
    copies[#copies + 1] = {jobs = tonumber(jobs), time = tonumber(time), witness = witness}
  end
  return copies
end

-- add_copy takes '' as the witness of a page that left no row.
function add_copy(copies, jobs, witness)
  if witness ~= '' then
    copies[#copies + 1] = {jobs = jobs, time = the_time, witness = witness}
  elseif copies[1] then
    copies[#copies].jobs = copies[#copies].jobs + jobs
  end
end

-- retract_copies takes back that many of the latest jobs.
function retract_copies(copies, jobs)
  while copies[1] and copies[#copies].jobs <= jobs do jobs = jobs - table.remove(copies).jobs end
  if copies[1] then copies[#copies].jobs = copies[#copies].jobs - jobs end
end

-- thinned merges copies that are close for their age, which leaves under a hundred. It never merges across the horizon, where eviction stops.
local function thinned(copies, horizon)
  local kept = {}
  for _, copy in ipairs(copies) do
    local age, previous, earlier = the_time - copy.time, kept[#kept], kept[#kept - 1]
    local is_close = #copies > UNMERGED and earlier and copy.time - earlier.time <= age / 2
    if is_close and (age < horizon) == (the_time - previous.time < horizon) then copy.jobs = copy.jobs + table.remove(kept).jobs end
    if age < math.max(REMEMBERED, horizon) then kept[#kept + 1] = copy end
  end
  return kept
end

-- store_copies also releases the jobs whose copy has lasted a horizon. It writes only what differs from stored and was_held.
function store_copies(c, copies, horizon, stored, was_held)
  local lines, held = {}, 0
  for i, copy in ipairs(thinned(copies, horizon)) do
    lines[i] = int(copy.jobs) .. ' ' .. int(copy.time) .. ' ' .. copy.witness
    if the_time - copy.time < horizon then held = held + copy.jobs end
  end
  local text = table.concat(lines, '\n')
  if text == stored and held == was_held then return end
  if text == '' then return call('HDEL', c.P .. 'meta', JOB_META.copies, JOB_META.held) end
  call('HSET', c.P .. 'meta', JOB_META.copies, text, JOB_META.held, int(held))
end
