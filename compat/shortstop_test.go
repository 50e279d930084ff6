//go:build compat

package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

// awaitWaiting waits until a new host says that it waits for old ones.
func (h *host) awaitWaiting() {
	h.t.Helper()
	eventually(h.t, "the new host to say whom it waits for", func() bool { return strings.Contains(strings.ToLower(h.logged()), "wait") })
}

// answerOf returns the status and the body.
func answerOf(t *testing.T, address, path string) string {
	response, err := (&http.Client{Timeout: time.Minute}).Get("http://" + address + path)
	check(t, err)
	body, err := io.ReadAll(response.Body)
	check(t, errors.Join(err, response.Body.Close()))
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

func wantAnswer(t *testing.T, address, path, pattern string) {
	t.Helper()
	if got := answerOf(t, address, path); !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("%s answers %s, want %s", path, got, pattern)
	}
}

// TestAnUpgradeUnderLoad starts the new hosts first. Senders go on throughout, each with the build that accepts the namespace.
func TestAnUpgradeUnderLoad(t *testing.T) {
	onlyWith(t, last)
	eachFormat(t, last, func(t *testing.T, choose func(cli)) {
		old, now := pairOn(t, last, redistest.Start(t))
		choose(old)
		config := forwarding(t, last, "")
		oldHosts := []func(){old.serve(config), old.serve(config)}
		ctx, stopSending := context.WithCancel(t.Context())
		var senders sync.WaitGroup
		defer senders.Wait()
		defer stopSending()
		plain, session := &sender{flags: "--prop plain=yes"}, &sender{flags: "--session s"}
		for _, s := range []*sender{plain, session} {
			senders.Go(func() { s.run(ctx, old, now) })
		}
		awaitMoreSends := func() {
			sent := session.batches.Load() + plain.batches.Load()
			redistest.Eventually(t, "more sends", func() bool { return session.batches.Load()+plain.batches.Load() > sent+4 })
		}

		probes, api := freeAddress(t), freeAddress(t)
		newHosts := []*host{now.start(forwarding(t, last, fmt.Sprintf("http: %q, api: {listen: %q}", probes, api))), now.start(config)}
		for _, h := range newHosts {
			h.awaitWaiting()
		}
		for _, stop := range oldHosts {
			awaitMoreSends()
			wantAnswer(t, probes, "/livez", "^200")
			wantAnswer(t, probes, "/readyz", "^503 .*an earlier release")
			wantAnswer(t, api, "/v1/queues", "^503 .*an earlier release")
			stop()
		}
		for _, h := range newHosts {
			h.awaitReady()
			defer h.stop()
		}
		redistest.Eventually(t, "the API to ask for a token", func() bool { return strings.HasPrefix(answerOf(t, api, "/v1/queues"), "401") })
		awaitMoreSends()
		stopSending()
		senders.Wait()

		now.await("queue show in", "counts.total", "0")
		now.want("receive out --session s --max 99999", "body", strings.Join(session.bodies(), " "))
		got := strings.Fields(now.run("peek out --max 99999").get("body"))
		if slices.Sort(got); !slices.Equal(got, plain.bodies()) {
			t.Errorf("%d plain messages arrived, of %d", len(got), len(plain.bodies()))
		}
		now.run("audit")
	})
}

const batchSize = 20

// sender sends batches to the queue in. The body of each message is the number of its batch.
type sender struct {
	flags   string
	batches atomic.Int64 // that were accepted
}

// run repeats a rejected batch with the other build. A rejection that had stored something would show as doubled messages.
func (s *sender) run(ctx context.Context, builds ...cli) {
	for next := 0; ctx.Err() == nil; {
		line := fmt.Sprintf("send in --count %d --body %06d %s", batchSize, s.batches.Load(), s.flags)
		if builds[next].command(line).Run() == nil {
			s.batches.Add(1)
		} else {
			next = (next + 1) % len(builds)
		}
	}
}

func (s *sender) bodies() (all []string) {
	for batch := range s.batches.Load() {
		all = append(all, slices.Repeat([]string{fmt.Sprintf("%06d", batch)}, batchSize)...)
	}
	return all
}

var measuresPause = flag.Bool("pause", false, "run TestThePauseOfAnUpgrade, which only measures")

// TestThePauseOfAnUpgrade logs how long deliveries pause after the last old host's clean stop, with 1,000 queues. The target is under 2 s.
// A rate limit makes the backlog last, and spaces deliveries by 10 ms.
func TestThePauseOfAnUpgrade(t *testing.T) {
	if !*measuresPause {
		t.Skip("run it alone on a quiet machine, with -pause -v")
	}
	old, now := pairOn(t, last, redistest.Start(t))
	queues := "{name: in, rate_limit: {rate: 100/s, burst: 1}}"
	for i := range 998 {
		queues += ", {name: q" + strconv.Itoa(i) + "}"
	}
	config := strings.Replace(forwarding(t, last, ""), "{name: in}", queues, 1)
	stop := old.serve(config)
	waiting := now.start(config)
	waiting.awaitWaiting()
	old.run("send in --body x --count 10000")
	old.run("receive out --wait 1m")
	stop()
	stopped := time.Now()
	waiting.awaitReady()
	defer waiting.stop()

	var before, after time.Time
	eventually(t, "a delivery by the new host", func() bool {
		for text := range strings.FieldsSeq(now.run("peek out --max 10000").get("enqueued_time")) {
			at, err := time.Parse(time.RFC3339, text)
			if check(t, err); at.After(stopped) {
				after = at
				return true
			}
			before = at
		}
		return false
	})
	t.Logf("deliveries went on %v after the old host's exit, and %v after its last delivery", after.Sub(stopped), after.Sub(before))
}
