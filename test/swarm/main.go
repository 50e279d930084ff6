package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"parley/internal/testkit/pgtest"
	"parley/test/internal/rig"
)

func main() {
	logging.Disable() // go-redis would print each failed dial to a server that a fault has killed
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	var err error
	if len(os.Args) == 3 && os.Args[1] == nativeHostCommand {
		err = serveNatively(ctx, os.Args[2])
	} else {
		err = run(ctx, os.Args[1:], os.Stdout)
	}
	if stop(); err != nil {
		fmt.Fprintln(os.Stderr, "swarm:", err)
		os.Exit(1)
	}
}

// swarm runs seeds.
type swarm struct {
	tools
	patience  time.Duration
	narrowing string // the flags that repeat a seed
	verbose   bool
	isForced  bool // every seed has the features of -with

	mu     sync.Mutex // guards the fields below
	out    io.Writer
	failed []uint64

	withFunctions atomic.Int64 // seeds that called Redis Functions
}

func run(ctx context.Context, args []string, out io.Writer) error {
	s := &swarm{out: out}
	flags := flag.NewFlagSet("swarm", flag.ExitOnError)
	seedList := flags.String("seeds", "1-20", "seeds and ranges of seeds, separated by commas")
	with := flags.String("with", "", "features that every run has, separated by commas")
	without := flags.String("without", "", "features that no run has")
	listFeatures := flags.Bool("features", false, "print the features, and run nothing")
	printPlans := flags.Bool("plan", false, "print each seed's plan, and run nothing")
	parallel := flags.Int("parallel", 6, "seeds that run at once")
	flags.DurationVar(&s.patience, "patience", 90*time.Second, "how long a run may make no progress; it must outlast the product's longest backoff")
	flags.BoolVar(&s.verbose, "history", true, "print the plan and history of a failed seed, which are also among its files")
	flags.StringVar(&s.parley, "parley", "", "the binary of hosts with plugins; by default it is built from the checkout")
	flags.StringVar(&s.release, "release", "", "the binary of the last release; by default it is built from the git history")
	_ = flags.Parse(args) // it exits
	if *listFeatures {
		for _, f := range allFeatures() {
			_, _ = fmt.Fprintf(out, "%-40s %3d %% %s\n", f.name, f.percent, strings.Join(f.needs, " "))
		}
		return nil
	}
	seeds, badSeeds := parseSeeds(*seedList)
	forced, badFeatures := parseNarrowing(*with, *without)
	if err := errors.Join(badSeeds, badFeatures); err != nil {
		return err
	}
	if s.isForced = *with != ""; len(forced) > 0 {
		s.narrowing = fmt.Sprintf(" -with=%s -without=%s", *with, *without)
	}
	var plans []*plan
	for _, seed := range seeds {
		p := drawPlan(seed, forced)
		if plans = append(plans, p); *printPlans {
			p.print(out)
		}
	}
	if *printPlans {
		return nil
	}
	return s.runAll(ctx, plans, max(*parallel, 1))
}

func parseSeeds(list string) (seeds []uint64, err error) {
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.ParseUint(from, 10, 32)
		last, badLast := strconv.ParseUint(to, 10, 32)
		if badFirst != nil || badLast != nil || last < first {
			return nil, fmt.Errorf("-seeds has %q; write seeds and ranges such as 7,20-30", part)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds, nil
}

func (s *swarm) runAll(ctx context.Context, plans []*plan, parallel int) (err error) {
	t, begin := &rig.TB{Ctx: ctx}, time.Now()
	defer t.End()
	if fatal := rig.Catch(func() { err = s.prepare(t, plans) }); fatal != nil || err != nil {
		return errors.Join(fatal, err)
	}
	next := make(chan *plan, len(plans))
	for _, p := range plans {
		next <- p
	}
	close(next)
	var workers sync.WaitGroup
	for range parallel {
		workers.Go(func() {
			for p := range next {
				if ctx.Err() == nil {
					s.runSeed(ctx, p)
				}
			}
		})
	}
	workers.Wait()
	if slices.Sort(s.failed); len(s.failed) > 0 {
		return fmt.Errorf("%d of %d seeds failed: %v", len(s.failed), len(plans), s.failed)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if !s.isForced && len(plans) >= seedsForFunctions && s.withFunctions.Load() == 0 {
		return errors.New("no seed called a Redis Function, so only EVALSHA was tested")
	}
	_, _ = fmt.Fprintf(s.out, "%d seeds passed in %.0f s; %d called Redis Functions\n", len(plans), time.Since(begin).Seconds(), s.withFunctions.Load())
	return nil
}

func (s *swarm) runSeed(parent context.Context, p *plan) {
	begin := time.Now()
	var details bytes.Buffer
	p.print(&details) // before the operator changes it
	ctx, abort := context.WithCancelCause(parent)
	w := &world{plan: p, history: &history{}, t: &rig.TB{Ctx: ctx}, ctx: ctx, abort: abort, tools: &s.tools, patience: s.patience}
	var problems []string
	w.guard(func() {
		var err error
		w.t.Dir, err = os.MkdirTemp("", fmt.Sprintf("parley-swarm-%d-", p.seed))
		w.must(err)
		if problems = w.run(); w.hasCalledFunctions() {
			s.withFunctions.Add(1)
		}
	})
	if err := context.Cause(ctx); err != nil {
		problems = []string{"the run broke off: " + err.Error()}
	}
	abort(nil)
	w.background.Wait()
	failed := len(problems) > 0 && parent.Err() == nil
	if failed {
		w.history.print(&details)
		w.keepFiles(details.Bytes(), problems)
	}
	if w.t.End(); !failed {
		_ = os.RemoveAll(w.t.Dir)
	}
	if w.postgres != nil && w.postgres == s.postgres && parent.Err() == nil {
		t := &rig.TB{Ctx: parent}
		_ = rig.Catch(func() { // it only saves space
			pgtest.Exec(t, s.postgres.URL("postgres", "postgres"), "DROP DATABASE "+w.database.Name+" WITH (FORCE)")
		})
	}
	if parent.Err() == nil {
		s.report(w, problems, details.String(), time.Since(begin))
	}
}

// keepFiles adds to the servers' files what else explains a failure, as far as it can.
func (w *world) keepFiles(details []byte, problems []string) {
	_ = os.WriteFile(w.path("problems.txt"), []byte(strings.Join(problems, "\n")+"\n"), 0o600)
	_ = os.WriteFile(w.path("history.txt"), details, 0o600)
	if w.sql != nil {
		_ = rig.Catch(func() {
			_ = exec.Command(pgtest.Program(w.t, "pg_dump"), "--file", w.path("database.sql"), w.database.OwnerURL).Run()
		})
	}
}

const printedProblems = 12

func (s *swarm) report(w *world, problems []string, details string, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(problems) == 0 {
		_, _ = fmt.Fprintf(s.out, "ok    seed %-4d %3.0f s  %s%s%s\n", w.seed, took.Seconds(), w.featureList(), w.remark, w.excuseCounts())
		return
	}
	s.failed = append(s.failed, w.seed)
	_, _ = fmt.Fprintf(s.out, "FAIL  seed %-4d %3.0f s  %s\n", w.seed, took.Seconds(), w.featureList())
	for _, problem := range problems[:min(len(problems), printedProblems)] {
		_, _ = fmt.Fprintf(s.out, "      %s\n", problem)
	}
	_, _ = fmt.Fprintf(s.out, "      %d problems; files are in %s; repeat with make swarm SWARM=\"-seeds %d%s\"\n", len(problems), w.t.Dir, w.seed, s.narrowing)
	if s.verbose {
		_, _ = io.WriteString(s.out, details)
	}
}
