-- link: lazy
-- flow: the one parser of the field flow, which record.Flow writes. Its values are separated by commas, and the last is the host's position:
-- five numbers and then parts that begin with a capital letter, each followed by a dot (internal/workflow/journal/position.go).
local VALUES = '^(%d*),(%a*),(%d),(%d),(%d+),(%d+),(%d+),(.*)'

-- These parts of a position are for scripts. job/stepbackoff.lua explains the first four.
local PARTS = {I = 'interrupt_at', S = 'store_slot', R = 'resume_slot', E = 'exempt_failures', T = 'traceparent', L = 'attempt_limit', F = 'flushes'}

-- flow_of returns the values of a job that has a flow. wake is nil if only mail or a cancel wakes the job.
function flow_of(job)
  if job.decoded_flow and job.decoded_flow.text == job.flow then return job.decoded_flow end
  local wake, outcome, heeded, children, signals, bytes, pages, position = string.match(job.flow, VALUES)
  job.decoded_flow = {
    wake = tonumber(wake), outcome = outcome ~= '' and outcome, heeded = tonumber(heeded), children = children == '1',
    signals = tonumber(signals), bytes = tonumber(bytes), pages = tonumber(pages), position = position, text = job.flow,
  }
  return job.decoded_flow
end

-- position_of returns the parts of a job's position by their names in PARTS, and its trace_id. A part that it lacks is nil.
function position_of(job)
  if not job.flow then return {} end
  local flow = flow_of(job)
  if flow.parts then return flow.parts end
  local parts = {}
  for letter, value in string.gmatch(flow.position, '%.(%u)([^.]*)') do
    if PARTS[letter] then parts[PARTS[letter]] = value end
  end
  parts.trace_id = parts.traceparent and string.match(parts.traceparent, '^00x(%x+)x') -- it has an x for each hyphen
  flow.parts = parts
  return parts
end
