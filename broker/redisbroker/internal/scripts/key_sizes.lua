-- key_sizes: estimate the memory of keys of any type from a few of their elements. It writes nothing. MEMORY USAGE and TYPE would need
-- permissions that existing ACL users lack.
-- lib: names base
-- KEYS 1: meta of the queue.
-- ARGV 1: now in ms, unused; then the keys, without the queue's prefix.
-- RETURNS the bytes of the first keys, while the budget lasts.
local KEY_BYTES = 60 -- what Redis needs for one, beyond its name and content
local PACKED_BYTES, HASH_BYTES, ZSET_BYTES = 20, 70, 110 -- the same for an element, by encoding
local MOST_PACKED = 128 -- elements of a hash or sorted set
local ROUNDING = 1.06 -- of the allocator
local SAMPLES = 128

local function hash_elements(key)
  local names = call('HRANDFIELD', key, int(SAMPLES))
  return function(i) return #names[i] + #call('HGET', key, names[i]) end
end

local function zset_elements(key)
  return function(i) return #call('ZRANGE', key, int(i - 1), int(i - 1))[1] end
end

local function list_elements(key)
  return function(i) return #call('LINDEX', key, int(i - 1)) end
end

local function stream_elements(key)
  local from = '-'
  return function()
    local entry = call('XRANGE', key, from, '+', 'COUNT', '1')[1]
    from = '(' .. entry[1]
    return #table.concat(entry[2])
  end
end

local function estimate(length, size_of_element, unpacked_bytes)
  local taken, sum = 0, 0
  repeat
    local bytes = size_of_element(taken + 1)
    taken, sum = taken + 1, sum + bytes
    charge(1, bytes)
  until taken == math.min(length, SAMPLES) or sum >= PAGE_BYTES
  return floor(length * ((length > MOST_PACKED and unpacked_bytes or PACKED_BYTES) + ROUNDING * sum / taken))
end

-- collection_bytes returns false if length is the error about a key of another type.
local function collection_bytes(key, length, elements, unpacked_bytes)
  if type(length) ~= 'number' then return false end
  return length > 0 and estimate(length, elements(key), unpacked_bytes) or 0
end

local function string_bytes(key)
  local value = pcall_('GET', key)
  local bytes = type(value) == 'string' and #value or 0
  charge(1, bytes)
  return bytes
end

local function content_bytes(key)
  return collection_bytes(key, pcall_('HLEN', key), hash_elements, HASH_BYTES)
    or collection_bytes(key, pcall_('ZCARD', key), zset_elements, ZSET_BYTES)
    or collection_bytes(key, pcall_('LLEN', key), list_elements)
    or collection_bytes(key, pcall_('XLEN', key), stream_elements)
    or string_bytes(key)
end

local sizes = {}
for i = 2, #ARGV do
  local key = sub(KEYS[1], 1, -5) .. ARGV[i]
  sizes[#sizes + 1] = int(KEY_BYTES + #key + content_bytes(key))
  charge(SINGLY, 0)
  if exhausted() then break end
end
return sizes
