package redisbroker

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/broker/internal/brokertest"
	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// planted are faults of the scripts, each a line that somebody could get wrong. The randomised test has to find every one of them.
// seed is one of a run that does so early: with PARLEY_PLANTED_SEEDS=50 the test tells the best of the first 50.
var planted = map[string]struct {
	right, wrong string
	seed         int
	often        string // a step or an effect that it needs, where that is rare
}{
	"give back at the tail instead of the front": {
		"call_chunked('LPUSH', key, t,",
		"call_chunked('RPUSH', key, t,", 8, "",
	},
	"a group that I hold is given to me again": {
		"if g == '' or was[i] or lock[g] then",
		"if g == '' or was[i] and was[i] ~= me then", 1, "",
	},
	"hand over although the queue is off": {
		"local wanted = on and request.free_slots.length > 0",
		"local wanted = request.free_slots.length > 0", 16, "",
	},
	"a death is not counted": {
		"local counted = per[u.slot] == 1",
		"local counted = false", 2, "",
	},
	"what was put back stands at the tail": {
		"else call('LPUSH', key, ref) end",
		"else call('RPUSH', key, ref) end", 91, "take out",
	},
	"sleeping readers are not woken": {
		"local function wake(c)\n  if c.asleep and",
		"local function wake(c)\n  if false and", 2, "",
	},
	"a dialog joins the group of another service": {
		"[1] ~= from then return '8414' end", "[1] == '' then return '8414' end", 13, "",
	},
	"the state of a group outlives its last conversation": {
		"call('UNLINK', c.P .. 'st:' .. g)", "", 41, "",
	},
	"a conversation moves into a group that a reader holds": {
		"if foreign(c, s.g, own) or foreign(c, g2, own) then", "if foreign(c, s.g, own) then", 69, "move",
	},
	"a failure counts for the dead letter and not for poison": {
		"d = d + 1; p = p + 1 end\n", "d = d + 1 end\n", 3, "",
	},
	"a timer fires although its conversation has ended": {
		"call_chunked('ZREM', prefix .. 'tm', handles, 1, #handles)", "", 127, "",
	},
	"what has expired is handed out": {
		"return at ~= nil and at <= now or", "return false or", 6, "",
	},
	"what has expired waits for a receiver": {
		"if c.minexp > 0 then more = lazy.lapse_due(c, now, max) end", "", 9, "",
	},
	"a dialog outlives its lifetime": {
		"for h in each_due('lt') do", "for _, h in ipairs({}) do", 9, "",
	},
	"a lock token lasts a minute whatever was asked for": {
		"local till = int(now + ms)", "local till = int(now + 60000)", 8, "",
	},
	"a deferred message that failed waits for anybody": {
		"return c.deferred and lazy.defer_again(c, keep) or keep", "return keep", 158, "",
	},
	"one that cannot be cancelled keeps nobody from it": {
		"if #answer > 1 then return answer end", "if #answer > #ARGV - 2 then return answer end", 34, "",
	},
	"a topic message whose answer was lost is stored again": {
		"if tonumber(f[1]) == count then", "if false then", 20, "",
	},
	"a lock token settles although its lock has ended": {
		"if ends[i] and tonumber(ends[i]) >= now and records[i]", "if ends[i] and records[i]", 13, "settle a token",
	},
	"what waits when its queue begins to forward stays there": {
		"more = filing().forward() or more", "", 36, "forward",
	},
	"a dead letter at which its handler failed is tried again at once": {
		"if c.kind == 'q' or ask >= 0 then return ask end", "if true then return ask end", 8, "repair",
	},
	"a failure on trial counts for poison": {
		"if trial then p = p - 1 end", "", 13, "",
	},
	"the id of a message is forgotten after a second": {
		"tonumber(at) > now - c.ddw", "tonumber(at) > now - 1000", 5, "",
	},
}

// plantedSteps bounds the search for one fault.
const plantedSteps = 10_000

func TestPlantedFaultsAreFound(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	t.Parallel() // with the conformance suites
	server := redistest.Start(t)
	all := map[string]string{}
	for _, name := range scripts.Names {
		source, err := scripts.Source(name)
		if err != nil {
			t.Fatal(err)
		}
		all[name] = source
	}
	seeds, _ := strconv.Atoi(os.Getenv("PARLEY_PLANTED_SEEDS"))
	for name, f := range planted {
		t.Run(name, func(t *testing.T) {
			if !slices.ContainsFunc(slices.Collect(maps.Values(all)), func(source string) bool { return strings.Contains(source, f.right) }) {
				t.Fatal("no script has the line that is to be spoiled")
			}
			patch := func(_, source string) string { return strings.ReplaceAll(source, f.right, f.wrong) }
			open := func(t testing.TB) brokertest.Harness {
				h, _ := newHarness(t, server.URL(), patch)
				h.Real = true
				return h
			}
			best := brokertest.Catch{Steps: plantedSteps}
			for seed := 1; seed <= seeds && best.Steps > 100; seed++ { // one that is early enough will do
				if c := brokertest.Play(t, open, seed, f.often); c.Said != "" && c.Steps < best.Steps {
					best = c
				}
			}
			if best.Said == "" {
				best = brokertest.Catches(t, open, f.seed, plantedSteps, f.often)
			}
			if strings.Contains(best.Said, "user_script") {
				t.Fatalf("the fault breaks the script, which anybody sees: %s", best.Said)
			}
			t.Logf("found after %d steps with seed %d: %s", best.Steps, best.Seed, best.Said)
		})
	}
}
