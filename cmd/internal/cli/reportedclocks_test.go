package cli

import (
	"testing"
	"time"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestClocksThatDisagree: messages came early, late or never, where the clock of a sender, a host or the server was wrong; and a stream whose last id was far in the
// future took no more. Here only the clock of Redis counts, whatever that of the others says, and no id is taken for a time.
func TestClocksThatDisagree(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	server := redistest.Start(t, redistest.Clocked())
	for name, off := range map[string]time.Duration{"behind": -300 * time.Second, "ahead": 120 * time.Second} {
		t.Run(name, func(t *testing.T) {
			s := cli{t, server.URL(), name}
			server.SetClock(t, off)
			s.apply(`
queues: [{name: hooks}, {name: later}, {name: odd}, {name: home}, {name: work}]
services: [{name: //home, queue: home}, {name: //work, queue: work, contracts: [DEFAULT]}]
`)
			add := []any{"xadd", "{" + s.ns + "/odd}:s:5", "9999999999999-5", "by", "hand"}
			if err := server.Client(t).Do(t.Context(), add...).Err(); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			s.must("send", "hooks", "--body", "x", "--ttl", "180s")
			s.must("send", "odd", "--body", "x", "--ttl", "60s")
			s.must("send", "later", "--body", "x", "--delay", "60s")
			h := s.must("dialog", "begin", "--from", "//home", "--to", "//work").object(t)["conversation_handle"].(string)
			timer := moment(t, s.must("dialog", "timer", h, "--after", "60s").object(t)["timer_due"])
			now, err := server.Client(t).Time(t.Context()).Result()
			if err != nil {
				t.Fatal(err)
			}
			slack := time.Since(began) + time.Second
			if left := timer.Sub(now); left > 60*time.Second || left < 60*time.Second-slack {
				t.Errorf("the timer fires in %v", left)
			}
			for queue, lives := range map[string]time.Duration{"hooks": 180 * time.Second, "odd": 60 * time.Second} {
				m := s.must("peek", queue).object(t)
				enqueued := moment(t, m["enqueued_time"])
				if got := moment(t, m["expires_at"]).Sub(enqueued); got != lives || now.Sub(enqueued).Abs() > slack {
					t.Errorf("%s: enqueued at %v, it lives %v; it is %v", queue, enqueued, got, now)
				}
			}
			for _, step := range []struct {
				at    time.Duration
				ready map[string]int
			}{
				{0, map[string]int{"hooks": 1, "odd": 1, "later": 0, "home": 0}},
				{61 * time.Second, map[string]int{"hooks": 1, "odd": 0, "later": 1, "home": 1}},
				{181 * time.Second, map[string]int{"hooks": 0, "later": 1}},
			} {
				server.SetClock(t, off+step.at)
				for queue, want := range step.ready {
					s.wantCount(queue, "ready", want)
				}
			}
			s.wantCount("odd", "dead_letter", 1) // what was written by hand
			s.must("audit")
		})
	}
}
