package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/sdk/build"
	"parley/test/internal/rig"
)

func main() {
	logging.Disable() // go-redis would print each failed dial to a server that a scenario has killed
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, out, errs io.Writer) int {
	flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
	flags.SetOutput(errs)
	length := flags.Duration("for", 40*time.Second, "how long each scenario has load and faults")
	only := flags.String("only", "", "run the scenarios whose names hold one of these, separated by commas")
	plain := flags.Bool("plain", false, "send only plain messages, which take the fast path; leaves out the PostgreSQL scenarios")
	list := flags.Bool("list", false, "print the names of the scenarios")
	if err := flags.Parse(args); err != nil {
		return 2
	}
	for part := range strings.SplitSeq(*only, ",") {
		if !slices.ContainsFunc(scenarios(), func(s scenario) bool { return wanted(s.name, part) }) {
			_, _ = fmt.Fprintf(errs, "chaos: no scenario's name contains %q; -list prints them\n", part)
			return 2
		}
	}
	var chosen []scenario
	for _, s := range scenarios() {
		if *plain {
			s.shape = s.shape.onlyPlain()
		}
		if wanted(s.name, *only) && !(*plain && s.transfers) {
			chosen = append(chosen, s)
		}
	}
	if len(chosen) == 0 {
		_, _ = fmt.Fprintln(errs, "chaos: -plain leaves out all of these scenarios")
		return 2
	}
	if *list {
		for _, s := range chosen {
			_, _ = fmt.Fprintln(out, s.name)
		}
		return 0
	}
	dir, err := os.MkdirTemp("", "parley-chaos-")
	if err != nil {
		_, _ = fmt.Fprintln(errs, "chaos:", err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	with, err := prepare(ctx, dir)
	if err != nil {
		_, _ = fmt.Fprintln(errs, "chaos:", err)
		return 1
	}
	return table(ctx, chosen, with, *length, out)
}

// wanted says whether a name holds one of some parts, separated by commas; nothing is held by every name.
func wanted(name, parts string) bool {
	for p := range strings.SplitSeq(parts, ",") {
		if strings.Contains(name, strings.TrimSpace(p)) {
			return true
		}
	}
	return false
}

// prepare builds the command and the plugin. The working folder is one of the module's.
func prepare(ctx context.Context, dir string) (tools, error) {
	with := tools{plugin: filepath.Join(dir, "ledger.wasm"), bank: filepath.Join(dir, "bank.wasm"), cache: filepath.Join(dir, "cache")}
	if err := os.Mkdir(with.cache, 0o700); err != nil {
		return with, err
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return with, fmt.Errorf("find the module: %w", err)
	}
	at := strings.TrimSpace(string(root))
	if with.command, err = compiled.Parley(ctx); err != nil {
		return with, err
	}
	plugins := filepath.Join(at, "test", "chaos", "testdata")
	return with, errors.Join(build.Build(ctx, filepath.Join(plugins, "ledger"), with.plugin), build.Build(ctx, filepath.Join(plugins, "bank"), with.bank))
}

// table runs scenarios one after the other and prints a row of each as soon as it is known.
func table(ctx context.Context, list []scenario, with tools, length time.Duration, out io.Writer) int {
	code := 0
	head := true
	for i := range list {
		v := play(ctx, &list[i], with, length)
		list[i].requireFault(v)
		if v.failed() {
			code = 1
		}
		printRow(out, v, head)
		head = false
		if ctx.Err() != nil {
			return 1
		}
	}
	return code
}

// requireFault fails a scenario that ended without injecting its fault, because it has proved nothing.
func (s *scenario) requireFault(v *verdict) {
	if v.faults == 0 && (s.fault != nil || s.transfers) {
		v.note("no fault was injected")
	}
}

const rowForm = "| %-54s | %8s | %6s | %10s | %5s | %7s | %12s | %8s | %7s | %12s | %12s |\n"

func printRow(out io.Writer, v *verdict, head bool) {
	if head {
		_, _ = fmt.Fprintf(out, rowForm, "scenario", "messages", "faults", "Redis lost", "lost", "doubled", "out of order", "stranded", "late", "slowest", "slowest send")
		_, _ = fmt.Fprintf(out, rowForm, "---", "---", "---", "---", "---", "---", "---", "---", "---", "---", "---")
	}
	short := func(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
	_, _ = fmt.Fprintf(out, rowForm, v.name, fmt.Sprint(v.sent), fmt.Sprint(v.faults), fmt.Sprint(v.redisLost), fmt.Sprint(v.lost), fmt.Sprint(v.doubled),
		fmt.Sprint(v.order), fmt.Sprint(v.stranded), short(v.late), short(v.slowest), short(v.slowSend))
	if v.remark != "" {
		_, _ = fmt.Fprintf(out, "  %s\n", v.remark)
	}
	for _, n := range v.notes {
		_, _ = fmt.Fprintf(out, "  FAILED: %s\n", n)
	}
}

// play runs one scenario.
func play(ctx context.Context, s *scenario, with tools, length time.Duration) *verdict {
	v := &verdict{name: s.name}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	t := &rig.TB{Ctx: ctx}
	defer t.End()
	if err := rig.Catch(func() { playOn(t, s, with, length, v) }); err != nil {
		v.note("%v", err)
	}
	return v
}

func playOn(t *rig.TB, s *scenario, with tools, length time.Duration, v *verdict) {
	ctx := t.Ctx
	if s.transfers {
		if err := playTransfers(t, s, with, length, v); err != nil {
			v.note("%v", err)
		}
		return
	}
	w, err := newWorld(t, s, with)
	if err != nil {
		v.note("set-up: %v", err)
		return
	}
	l := &load{b: w.b, shape: s.shape}
	if s.shape == (shape{}) {
		l.shape = normal
	}
	sent := make(chan error, 1)
	go func() { sent <- l.run(ctx) }()
	w.awaitDialogs(l.shape.dialogs)
	judgeRanges := w.watchRanges(s)
	w.harm(s, v, length)
	v.remark = w.remark
	judgeRanges(v)
	l.stop()
	if err := <-sent; err != nil {
		v.note("a producer gave up: %v", err)
	}
	if w.cluster != nil { // the checker did nothing meanwhile, and may know none of the nodes that there are now
		if w.check, err = w.open("redis-cluster://" + addresses(w.cluster)); err != nil {
			v.note("the checker finds no node: %v", err)
			return
		}
	}
	w.drain(v)
	if err := w.judge(ctx, l, v); err != nil {
		v.note("the outcome cannot be read: %v", err)
	}
	if v.failed() {
		for i, h := range w.hosts {
			v.note("host %d said last: %s", i, h.LastLines())
		}
		v.note("sends were refused with %v", l.refused)
	}
}

// awaitDialogs waits until the dialogs have reached their target. One whose beginning is lost ends with an error, and producers begin no new ones.
func (w *world) awaitDialogs(count int) {
	redistest.Eventually(w.t, "all dialogs to begin", func() bool {
		info, err := w.check.Queue(w.t.Ctx, "in")
		return err == nil && info.Open >= int64(count)
	})
}

// harm injects faults until length is over. The first comes in the first third at the latest, so that a short run has load before and after it.
func (w *world) harm(s *scenario, v *verdict, length time.Duration) {
	if s.fault == nil {
		w.rest(length)
		return
	}
	end := time.Now().Add(length)
	for i, pause := 0, min(s.every, length/3); w.t.Ctx.Err() == nil; i, pause = i+1, s.every {
		w.rest(min(pause, time.Until(end)))
		if !time.Now().Before(end) {
			return
		}
		err := s.fault(w, i)
		switch {
		case errors.Is(err, errNoFault):
			v.faults--
		case err != nil:
			v.note("fault %d: %v", i+1, err)
			return
		}
		v.faults++
	}
}
