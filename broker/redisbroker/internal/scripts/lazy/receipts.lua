-- link: lazy
-- receipts: effects that a database transaction has already committed. They are applied once and in order, and never refused as a whole.
-- ap:<source> has the numbers of the applied receipts, scored by time. X.receipts[u] is the receipt of unit u: skipped says why none of its
-- effects is applied now, and dropped maps the ARGV position of each effect that has become impossible to its error code.
-- These kinds settle the unit's own messages, so they apply even when the receipt is skipped.
local SETTLES = {D = true, F = true, N = true, R = true, Y = true, U = true}

local function why_skipped(c, X, own, key, number, deadline, earlier, group)
  if call('ZSCORE', key, number) then return 'APPLIED' end
  if X.now > tonumber(deadline) then return 'LATE' end -- its number may have been forgotten since it was read
  if c.swept and lacks_receipts(c) then return 'EARLY' end -- the sweep applies it, after the lost ones
  for n in string.gmatch(earlier, '%d+') do
    if not call('ZSCORE', key, n) then return 'EARLY' end
  end
  if group ~= '' and group ~= own and lock_parse(lock_get(c, group)) ~= '' then return 'LOCKED' end
end

-- begin_receipt checks effect A, which says that the unit's following effects are a receipt.
function begin_receipt(c, X, own, source, number, deadline, earlier, group)
  local key = c.P .. 'ap:' .. source
  X.receipts = X.receipts or {}
  X.receipts[X.unit] = {key = key, number = number, dropped = {}, skipped = why_skipped(c, X, own, key, number, deadline, earlier, group)}
end

-- check_in_receipt runs check on the effect at ARGV[at]. It returns an error code only for the kinds that may refuse the unit.
function check_in_receipt(c, X, own, at, check)
  local receipt, settles = X.receipts[X.unit], SETTLES[ARGV[at + 1]]
  if receipt.skipped and not settles then return nil end
  local code = check(c, X, own, ARGV[at + 2], ARGV[at + 3], ARGV[at + 4], ARGV[at + 5], ARGV[at + 6])
  if settles then return code end
  if code ~= 'GroupLocked' then
    receipt.dropped[at] = code
    return nil
  end
  receipt.skipped = 'LOCKED' -- a later sweep finds the group free
  restore_shadows(X)
end

local EFFECT_NAMES = {B = 'begin', E = 'end', T = 'timer', X = 'cancel_timer', M = 'move', P = 'put_state', Z = 'delete_state'}
local EFFECT_PROPERTY = 'parley.effect='

-- drop_effect keeps an impossible effect as a transfer dead letter, unless it is no send and its conversation is known to be past it.
-- A send is stored as its message. The body of any other has its kind and arguments, which effect_in reads.
local function drop_effect(c, X, receipt, at, arity)
  local kind, code = ARGV[at + 1], receipt.dropped[at]
  local handle = string.gsub(ARGV[at + 2], '^g:', '') -- state belongs to a group, which is usually named after its conversation
  if kind == 'S' then
    local is_valid = ARGV[at + 5] == '' -- an invalid body gets no owner, so that no resubmit delivers it
    local message = {owner = is_valid and handle or '', ttl = '', rest = ARGV[at + 3], body = ARGV[at + 4]}
    undelivered(c, X.now, '', message, 'ConversationUnavailable', code .. ': conversation ' .. handle .. ' no longer takes messages')
    return
  end
  local name = EFFECT_NAMES[kind]
  event(c, X.now, 'effect_dropped', 'effect', name or kind, 'conversation_handle', ARGV[at + 2], 'reason', code)
  if not name or knows_conversation(c, handle) then return end
  local values = {}
  for i = 1, 1 + arity do values[i] = string.gsub(ARGV[at + i], '[%%|]', {['%'] = '%25', ['|'] = '%7C'}) end
  local is_handle = #handle == 36 and find(handle, '^[%da-f]+%-....%-....%-....%-[%da-f]+$') -- a group's name may be any text
  local message = {owner = is_handle and handle or '', ttl = '', rest = '||' .. EFFECT_PROPERTY .. name, body = table.concat(values, '|')}
  undelivered(c, X.now, '', message, 'ConversationUnavailable', code .. ': the committed effect ' .. name .. ' found no conversation')
end

-- effect_in returns the kind and arguments of the effect that drop_effect stored with those header fields and that body.
function effect_in(header_fields, body)
  local handle, properties = header_fields[10], header_fields[9]
  if sub(properties, 1, #EFFECT_PROPERTY) ~= EFFECT_PROPERTY then return {'S', handle, rest_again(header_fields), body, '', ''} end
  local values = fields(body)
  for i, value in ipairs(values) do values[i] = plain_text(value) end
  return values
end

-- receipt_handles does the receipt's part of applying the effect at ARGV[at], and reports whether that was all.
function receipt_handles(c, X, receipt, at, arity)
  local kind = ARGV[at + 1]
  if SETTLES[kind] then return false end
  -- The turn ends the job even if the sweep is to apply its receipt, and a parent or waiter must not find it without its result.
  if receipt.skipped then return kind ~= 'J' or receipt.skipped == 'APPLIED' end
  if kind == 'A' then
    call('ZADD', receipt.key, int(X.now), receipt.number)
    return true
  end
  if receipt.dropped[at] then drop_effect(c, X, receipt, at, arity) end
  return receipt.dropped[at] ~= nil
end
