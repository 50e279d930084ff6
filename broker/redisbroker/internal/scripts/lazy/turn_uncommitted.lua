-- link: lazy
-- turn_uncommitted: the units of turn that do not commit.

-- uncommitted_units reads request.uncommitted, which Request.other writes.
function uncommitted_units()
  local units, position = {}, request.uncommitted.first
  while position <= request.uncommitted.last do
    local size = tonumber(ARGV[position + 2])
    local tail = position + 3 + size
    units[#units + 1] = {
      number = request.plain_refs.length + request.groups.length + #units + 1,
      verdict = ARGV[position],
      group = ARGV[position + 1],
      refs = copy_of(ARGV, position + 3, size),
      details = tail,
    }
    position = tail + 6
  end
  return units
end

local function settle_one(settlement, unit)
  if settlement.rejected[unit.number] then return 'back' end -- by stop_runs
  if unit.group ~= '' and lock_parse(lock_get(settlement.queue, unit.group)) ~= request.reader then return 'LOST' end
  return apply_verdict(settlement, unit, request.reader)
end

function settle_uncommitted(settlement)
  for _, unit in ipairs(uncommitted_units()) do
    table.insert(settlement.results, int(unit.number) .. ' ' .. settle_one(settlement, unit))
  end
end
