-- plain_lines: the lines with which a reply begins. A field that is left out is empty, 0 or false.
-- Generated from package turn by: go test ./broker/redisbroker/internal/turn -run GeneratedLua -update
local function plain_lines(reply)
  return string.format('%s\n%d\n%s\n%d\n%d\n%d\n%d\n%d\n%s\n%s\n',
    -- OK
    reply.status or '',
    -- in ms
    reply.now or 0,
    -- more may be deliverable
    reply.again and '1' or '0',
    -- how many messages wait
    reply.ready or 0,
    -- in ms, or 0
    reply.next_due or 0,
    -- how many messages the reader got, one for each of its first free slots
    reply.delivered or 0,
    -- to assume for the next read; see lib/budget.lua
    reply.entry_size or 0,
    -- the highest number in the stream that Parley wrote
    reply.top or 0,
    -- the id before the delivered range
    reply.range_after or '',
    -- its last id; empty if there is no range
    reply.range_last or '')
end
