-- link: lazy
-- turn_rejected: the commits of turn that need a look at each unit: those that are rejected, end a job, or dead-letter or retry single messages.

local function add_versions(units)
  local versions = request.versions
  for at = versions.first, versions.last, 2 do
    local next_change = at + 2 < versions.last and tonumber(ARGV[at + 2]) or #units + 1
    for number = tonumber(ARGV[at]), next_change - 1 do units[number].version = ARGV[at + 1] end
  end
end

-- committing_units returns the number, group, refs and version of each unit that is to commit. A plain unit's group is empty.
-- The first number of a batch has all its refs.
function committing_units(settlement)
  if settlement.units then return settlement.units end
  local units, position, sizes = {}, request.group_refs.first, request.group_sizes
  for i = 1, request.plain_refs.length do
    units[i] = {number = i, group = '', refs = {ARGV[request.plain_refs.first + i - 1]}}
  end
  for first, size in pairs(settlement.effects.batches or {}) do
    units[first].refs = copy_of(ARGV, request.plain_refs.first + first - 1, size)
    for number = first + 1, first + size - 1 do units[number].refs = {} end
  end
  for i, group in ipairs(settlement.groups) do
    local number, size = #units + 1, sizes.length > 0 and tonumber(ARGV[sizes.first + i - 1]) or 1
    units[number] = {number = number, group = group, refs = copy_of(ARGV, position, size)}
    position = position + size
  end
  add_versions(units)
  settlement.units = units
  return units
end

function complete_jobs(settlement)
  for _, unit in ipairs(committing_units(settlement)) do
    if unit.group ~= '' and not settlement.rejected[unit.number] then
      complete_job(settlement.queue, settlement.effects, unit.number, unit.group, unit.refs[1], request.reader, unit.version)
    end
  end
end

-- consume_accepted consumes the messages of the commits that are not rejected, and returns their number and size.
function consume_accepted(settlement)
  local refs, retried = {}, settlement.effects.retried or {}
  for _, unit in ipairs(committing_units(settlement)) do
    for i = 1, settlement.rejected[unit.number] and 0 or #unit.refs do
      if not retried[unit.refs[i]] then refs[#refs + 1] = unit.refs[i] end
    end
  end
  refs = keep_deferred(settlement.queue, settlement.effects, refs)
  return #refs, settle_slowly(settlement.queue, settlement.now, refs, settlement.effects.dead)
end

-- roll_back_rejected also fails the messages that accepted commits retry.
function roll_back_rejected(settlement)
  for _, unit in ipairs(committing_units(settlement)) do
    local code = settlement.rejected[unit.number]
    if code and code ~= 'LOST' and code ~= 'back' then code = roll_back_commit(settlement, unit, code) end
    if not code and settlement.effects.retried then code = retry_singles(settlement, unit) end
    if code then table.insert(settlement.results, int(unit.number) .. ' ' .. code) end
  end
end

-- stop_runs rejects, with the code 'back', the followers in a run that were released or come after a unit that does not commit. It returns
-- their refs by group.
function stop_runs(settlement)
  local refs_by_group, begun, stopped = {}, {}, {}
  local function put_back(unit)
    local refs = refs_by_group[unit.group] or {}
    settlement.rejected[unit.number], refs_by_group[unit.group] = 'back', refs
    for _, ref in ipairs(unit.refs) do refs[#refs + 1] = ref end
  end
  for _, unit in ipairs(committing_units(settlement)) do
    local group, code = unit.group, settlement.rejected[unit.number]
    if stopped[group] then put_back(unit) else stopped[group] = group ~= '' and code and code ~= 'LOST' end
    begun[group] = true
  end
  for _, unit in ipairs(uncommitted_units()) do
    local group = unit.group
    if group ~= '' and lock_parse(lock_get(settlement.queue, group)) == request.reader then
      if stopped[group] or begun[group] and unit.verdict == 'G' then put_back(unit) end
      stopped[group] = true
    end
  end
  return refs_by_group
end
