package redisbroker

import (
	"fmt"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/internal/brokertest"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestTheScriptsDecideAsGoDoes runs the pure rules of lib/attempt.lua over a table of values, on both servers.
func TestTheScriptsDecideAsGoDoes(t *testing.T) {
	tier.Slow(t)
	onBoth(t, func(t *testing.T, c *redis.Client) {
		rule := libFunction(t, `return verdict(tonumber(ARGV[1]), tonumber(ARGV[2]), ARGV[3] == '1', ARGV[4] == '1', tonumber(ARGV[5]), tonumber(ARGV[6]))`)
		for _, d := range []int{1, 4, 5, 9, 10, 11} {
			for _, p := range []int{1, 4, 5, 6} {
				for _, limits := range [][2]int{{0, 0}, {10, 0}, {0, 5}, {10, 5}, {5, 5}, {1, 1}} {
					for _, is := range [][2]bool{{false, false}, {true, false}, {false, true}, {true, true}} {
						want := brokertest.DecideFailure(d, p, is[0], is[1], limits[0], limits[1])
						got := evalText(t, c, rule, d, p, record.Flag(is[0]), record.Flag(is[1]), limits[0], limits[1])
						if got != string(want) {
							t.Errorf("deliveries %d, rollbacks %d, expired and several %v, limits %v: the script says %q, Go %q", d, p, is, limits, got, want)
						}
					}
				}
			}
		}
	})
}

func TestTheScriptsExpireAsGoDoes(t *testing.T) {
	onBoth(t, func(t *testing.T, c *redis.Client) {
		rule := libFunction(t, `return int(expiry_of(ARGV[1], tonumber(ARGV[2])) or 0)`)
		at := time.UnixMilli(1_000_000)
		for _, own := range []time.Duration{0, time.Second, time.Minute, time.Hour} {
			for _, queue := range []time.Duration{0, time.Millisecond, time.Minute, 100 * time.Hour} {
				for _, owner := range []string{"", record.SessionGroup("a|b")} {
					head, end := record.Header{Owner: owner, Size: "1", Enqueued: "1000000", Kind: "S"}, time.Time{}
					if own > 0 {
						end = at.Add(own)
						head.Expires = fmt.Sprint(end.UnixMilli())
					}
					want := int64(0)
					if e := model.Expiry(at, end, queue); !e.IsZero() {
						want = e.UnixMilli()
					}
					if got := evalText(t, c, rule, head.String(), queue.Milliseconds()); got != fmt.Sprint(want) {
						t.Errorf("own time %v, the queue's %v, owner %q: the script says %s, Go %d", own, queue, owner, got, want)
					}
				}
			}
		}
	})
}

func TestTheScriptsPauseAsGoDoes(t *testing.T) {
	onBoth(t, func(t *testing.T, c *redis.Client) {
		rule := libFunction(t, `return int(pause(tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4]), tonumber(ARGV[5]), tonumber(ARGV[6])))`)
		for _, r := range []broker.Retry{
			{},
			{Max: time.Minute, Multiplier: 2},
			{Initial: time.Second, Max: time.Minute, Multiplier: 2},
			{Initial: time.Second, Multiplier: 2},
			{Initial: 7 * time.Millisecond, Max: time.Second, Multiplier: 1.5, Jitter: 0.3},
			{Initial: time.Minute, Max: time.Second, Multiplier: 3, Jitter: 1},
			{Initial: 333 * time.Millisecond, Max: time.Hour, Multiplier: 1, Jitter: 0.1},
		} {
			for _, d := range []int{1, 2, 3, 7, 10, 40} {
				for _, random := range []string{"0.0000", "0.1234", "0.5000", "0.9999"} {
					x, err := strconv.ParseFloat(random, 64)
					if err != nil {
						t.Fatal(err)
					}
					want := model.RetryPause(d, r, x).Milliseconds()
					got := evalText(t, c, rule, d, r.Initial.Milliseconds(), r.Max.Milliseconds(), r.Multiplier, r.Jitter, random)
					if got != fmt.Sprint(want) {
						t.Errorf("delivery %d, %+v, random %s: the script says %s ms, Go %d ms", d, r, random, got, want)
					}
				}
			}
		}
	})
}

func TestTheScriptsBoundAskedPausesAsGoDoes(t *testing.T) {
	onBoth(t, func(t *testing.T, c *redis.Client) {
		rule := libFunction(t, `return int(asked_pause(tonumber(ARGV[1]), tonumber(ARGV[2])))`)
		for _, asked := range []time.Duration{0, time.Millisecond, 23 * time.Hour, 24 * time.Hour, 25 * time.Hour, 50 * time.Hour, math.MaxInt64} {
			for _, most := range []time.Duration{0, time.Hour, 48 * time.Hour} {
				want := model.AskedPause(asked, broker.Retry{Max: most}).Milliseconds()
				if got := evalText(t, c, rule, asked.Milliseconds(), most.Milliseconds()); got != fmt.Sprint(want) {
					t.Errorf("asked for %v with a greatest pause of %v: the script says %s ms, Go %d ms", asked, most, got, want)
				}
			}
		}
	})
}

// TestTheScriptsBackOffAsGoDoes refuses the head of a transmission stream again and again.
func TestTheScriptsBackOffAsGoDoes(t *testing.T) {
	onBoth(t, func(t *testing.T, c *redis.Client) {
		p := newPlay(t, "redis://"+c.Options().Addr)
		p.step(false, "apply a:A", nil)
		for n := 1; n <= 8; n++ {
			p.step(false, "redis HSET {ns/a}:txl B T1|9999999", nil)
			reply := p.step(true, "txfail a B T1 off", nil)[0]
			want := fmt.Sprint("reply ", 1_000_000+brokertest.TransmitBackoff(n).Milliseconds())
			if reply != want {
				t.Errorf("refusal %d: got %q, want %q", n, reply, want)
			}
		}
	})
}

// onBoth runs f on the real server and on the embedded one.
func onBoth(t *testing.T, f func(t *testing.T, c *redis.Client)) {
	t.Run("real", func(t *testing.T) { f(t, redistest.Shared(t).Client(t).(*redis.Client)) })
	t.Run("embedded", func(t *testing.T) {
		tier.NoRace(t)
		f(t, redistest.StartEmbedded(t).Client(t).(*redis.Client))
	})
}

// libFunction returns a script that evaluates one statement behind the parts of the library that hold the rules.
func libFunction(t *testing.T, statement string) string {
	t.Helper()
	src, err := scripts.JoinParts([]string{"names", "base", "entry", "lock", "stored", "attempt"}, statement)
	if err != nil {
		t.Fatal(err)
	}
	return src
}

func evalText(t *testing.T, c *redis.Client, script string, args ...any) string {
	t.Helper()
	v, err := c.Eval(t.Context(), script, nil, args...).Text()
	if err != nil {
		t.Fatal(err)
	}
	return v
}
