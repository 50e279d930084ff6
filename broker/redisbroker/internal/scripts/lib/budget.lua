-- budget: how much work one script call may do, so that it blocks Redis for milliseconds only. Every loop over stored entries charges what it
-- reads, stops once the budget is exhausted, and tells its caller that there is more. It always takes one step first, so work makes progress.
-- record/budget.go has the same numbers.
local BUDGET_ENTRIES, BUDGET_BYTES = 1000, 2097152
local SINGLY = 3 -- extra charge for an entry that takes several commands of its own
local PAGE_ENTRIES, PAGE_BYTES = 256, 1048576 -- of one read
local SMALL = PAGE_BYTES / PAGE_ENTRIES -- meta.largest ignores messages up to this size
local entries_left, bytes_left = BUDGET_ENTRIES, BUDGET_BYTES

local function charge(entries, bytes) entries_left, bytes_left = entries_left - entries, bytes_left - bytes end
local function exhausted() return entries_left <= 0 or bytes_left <= 0 end

-- page_size is how many entries of at most that size one command may read.
local function page_size(bound) return math.max(1, math.floor(PAGE_BYTES / math.max(bound, SMALL))) end

-- size_bound is the size to assume for an entry before it is read, or 0 when the whole queue at prefix P fits in a page. Redis cannot tell a size
-- without copying the entry, so writers keep meta.largest. The mean covers writers of an earlier release, which do not.
local function size_bound(P, largest, bytes, messages)
  if bytes <= PAGE_BYTES then return 0 end
  local mean = math.floor(bytes / math.max(messages, redis.call('XLEN', P .. 's:5'), 1))
  return math.max(math.min(largest, bytes), mean)
end
