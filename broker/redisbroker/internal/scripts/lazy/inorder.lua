-- link: lazy
-- inorder: due members of a sorted set in the order of their sequence numbers. Redis orders equal scores as text, which puts 10 before 2.
local RANK_AT_ONCE = 2000

local function digits(member) return #string.match(member, '^%d*') end

-- rank_ties moves members with the score instant into the ms before it, shorter numbers first: among numbers of one length, text order is right.
-- They are due already, so nothing happens early. It reports whether all are ranked.
local function rank_ties(key, instant)
  local tied, scores = call('ZRANGEBYSCORE', key, int(instant), int(instant), 'LIMIT', '0', int(RANK_AT_ONCE)), {}
  for i, member in ipairs(tied) do
    scores[2 * i - 1], scores[2 * i] = fmt('%d.%02d', instant - 1, digits(member) + 1), member
  end
  call_chunked('ZADD', key, scores, 1, #scores)
  charge(#tied / 4, 0)
  return #tied < RANK_AT_ONCE
end

-- due_in_order returns up to most members of key that are due at now, after the first skip, by time and then by the number that they begin with.
-- It also reports whether more are due. While it ranks a long run of equal times it returns none.
function due_in_order(key, now, skip, most)
  local function read_page() return call('ZRANGEBYSCORE', key, '-inf', int(now), 'WITHSCORES', 'LIMIT', int(skip), int(most + 1)) end
  local page = read_page()
  local function instant(i) return math.ceil(tonumber(page[2 * i])) end
  local more = #page > 2 * most
  local ranked = false
  for i = 2, #page / 2 do
    local doubtful = i > most or digits(page[2 * i - 1]) ~= digits(page[2 * i - 3]) or page[2 * i] ~= page[2 * i - 2]
    if doubtful and instant(i) == instant(i - 1) and instant(i) ~= ranked then
      ranked = instant(i)
      if not rank_ties(key, ranked) then return {}, true end
    end
  end
  if ranked then page = read_page() end
  local members = {}
  for i = 1, math.min(#page / 2, most) do members[i] = page[2 * i - 1] end
  return members, more
end
