package hostcmd

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/pending"
	"parley/internal/system/sleep"
)

// advanceTimeout is how long one stop of the clock may last before the request fails.
const advanceTimeout = time.Minute

// runFixture runs until stdin ends, which also happens when the test's process is killed.
func (d *developer) runFixture(ctx context.Context, f *config.File, stdin io.Reader, replies io.Writer) error {
	if d.freshDatabases && len(f.Databases) == 0 {
		return cmdutil.Usagef("fresh databases were asked for, but the config file has no databases")
	}
	// A log line to a killed test must not end dev before it has dropped its databases.
	brokenPipes := make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	defer signal.Stop(brokenPipes)
	ctx, end := context.WithCancel(ctx)
	defer end()
	failure := make(chan error, 1)
	d.tell.isQuiet = true
	d.tell.onFailedBuild = func(s *devSource) {
		select {
		case failure <- cmdutil.Usagef("plugin %s: %s", s.plugins[0].Name, s.failure):
		default:
		}
		end()
	}
	d.advances, d.replies = make(chan string), replies
	go d.readAdvances(ctx, stdin, end)
	err := d.run(ctx, f)
	select {
	case err = <-failure:
	default:
	}
	return err
}

// readAdvances never waits for a request to be taken, so that it sees the end of stdin at once.
func (d *developer) readAdvances(ctx context.Context, stdin io.Reader, atEnd func()) {
	defer atEnd()
	previous := make(chan struct{})
	close(previous)
	lines := bufio.NewScanner(stdin)
	for lines.Buffer(nil, maxFixtureRequest); lines.Scan(); {
		request, before, taken := lines.Text(), previous, make(chan struct{})
		previous = taken
		go func() {
			defer close(taken)
			<-before
			select {
			case d.advances <- request:
			case <-ctx.Done():
			}
		}()
	}
}

// awaitFirstSweep waits for the recovery fence, which a starting host raises on the embedded server. On a busy machine it can outlast the
// patience of the test's first call. A database that reports an error is not awaited, since many tests need none.
func (d *developer) awaitFirstSweep(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, advanceTimeout)
	defer cancel()
	for isAwaited := len(d.databases.URLs()) > 0; isAwaited && sleep.For(ctx, 10*busyClockPoll); {
		holds, _ := inclient.Store(d.client).Fences().Holds(ctx) // the test's first call reports a broker that fails
		reports, _ := inclient.Store(d.client).Databases(ctx)
		isAwaited = len(reports) < len(d.databases.URLs()) // each sweep ends with one, and before the first the fence may have yet to rise
		for _, hold := range holds {
			isDown := slices.ContainsFunc(reports, func(r model.DatabaseReport) bool { return r.Name == hold.Database && r.Error != "" })
			isAwaited = isAwaited || hold.IsRaised && !isDown
		}
	}
}

func (d *developer) serveAdvances(ctx context.Context, idle *idleness) {
	d.awaitFirstSweep(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case request := <-d.advances:
			reply := DevJSON{Step: "advanced", API: d.server.APIURL(), Token: d.apiToken, Redis: d.client.Options().URL, DatabaseURLs: d.databases.URLs()}
			if err := d.answer(ctx, idle, request, &reply); err != nil {
				reply.Outcome, reply.Text = "failed", err.Error()
			}
			if ctx.Err() != nil && d.isBuilding() { // the build's error follows, and says more
				return
			}
			reply.Time = api.Time(d.now())
			_ = term.WriteJSON(d.replies, &reply)
		}
	}
}

// advance stops at each timer on the way, until its work is done. The jumps add up to the request, and real time passes besides.
// Otherwise 365 days would not be enough for 365 daily sleeps, each of which begins a moment after the last.
func (d *developer) advance(ctx context.Context, idle *idleness, request string) error {
	by, workers, _ := strings.Cut(strings.TrimSpace(request), " ")
	var queues []string
	if err := json.Unmarshal([]byte(cmp.Or(workers, "[]")), &queues); err != nil {
		return fmt.Errorf("the queues of the test's workers must be a JSON array: %w", err)
	}
	idle.expectWorkers(queues)
	left, err := time.ParseDuration(by)
	if err != nil || left < 0 || left > maxAhead-time.Duration(d.ahead.Load()) {
		return fmt.Errorf("give a duration of 0 or more, such as 24h, and at most 100 years in all; got %.40q", request)
	}
	stoppedAt, mayRoundUp := time.Now(), left > 0
	for pause := time.Duration(0); sleep.For(ctx, pause); {
		step, err := d.stepClock(ctx, idle, func(work []pending.Work) time.Duration {
			next := idle.nextStop(work, d.now())
			if next.IsZero() {
				return left
			}
			untilNext := max(next.Sub(d.now()), 1)
			// "@every 1h" rounds its first run up to a whole second, and an advance of one hour should include that.
			if isRoundedUp := next.Nanosecond() == 0 && untilNext < time.Second; left == 0 && mayRoundUp && isRoundedUp {
				left, mayRoundUp = untilNext, false
			}
			return min(left, untilNext)
		})
		pause = busyClockPoll + time.Since(stoppedAt)/20
		switch {
		case err != nil:
			return err
		case step.jumped > 0:
			left, stoppedAt, pause = left-step.jumped, time.Now(), 0
		case step.waitsFor == "":
			return nil
		case step.waitsFor == waitsForBuild:
			stoppedAt, pause = time.Now(), 10*busyClockPoll
		case time.Since(stoppedAt) > advanceTimeout:
			return fmt.Errorf("%s after %v; a jump would expire its lock or skip its turn", step.waitsFor, advanceTimeout)
		}
	}
	return errors.New("dev has stopped, or its config file has changed")
}
