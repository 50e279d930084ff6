//go:build sdks

package sdks

import (
	"context"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/sdks/testdata/cost/go/triage"
)

// costly is a row of the table: a language, and how the same work is done there natively.
type costly struct {
	name   string
	sdk    string
	native []string // a command that writes the program OUT; none: there is no native compiler of the language
}

var costs = []costly{
	{"go", "", nil},
	{"c", "../../../sdk/c", []string{"clang", "-O2", "-o", "OUT", "native/main.c"}},
	{"rust", "../../../sdk/rust", []string{"rustc", "--edition=2021", "-O", "-o", "OUT", "native/main.rs"}},
	{"assemblyscript", "../../../sdk/assemblyscript", nil},
	{"zig", "../../../sdk/zig", []string{"zig", "build-exe", "native.zig", "-O", "ReleaseSafe", "-femit-bin=OUT"}},
	{"typescript", "../../../sdk/typescript/example", nil},
}

// webhooks is real JSON, 220 KB of it.
func webhooks(b *testing.B) []byte {
	b.Helper()
	text, err := os.ReadFile("../../../plugins/examples/github-triage/testdata/check_suite__completed.payload.json")
	if err != nil {
		b.Fatal(err)
	}
	return []byte("[" + strings.Repeat(string(text)+",", 20) + "0]")
}

// BenchmarkCost prints the table of bench/README.md: the least of several rounds of everything, since other programs disturb it.
func BenchmarkCost(b *testing.B) {
	text := webhooks(b)
	file := filepath.Join(b.TempDir(), "webhooks.json")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		b.Fatal(err)
	}
	fmt.Println("\n| language | module | first load | later load | instance | nothing to do | work per KB | native | ratio |\n|---|---|---|---|---|---|---|---|---|")
	for _, c := range costs {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				c.row(b, text, file)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func (c costly) row(b *testing.B, text []byte, file string) {
	b.Helper()
	dir := b.TempDir()
	folder := filepath.Join("testdata", "cost", c.name)
	if c.sdk != "" {
		if err := os.CopyFS(dir, os.DirFS(c.sdk)); err != nil {
			b.Fatal(err)
		}
		overlay(b, dir, folder)
		folder = dir
	}
	wasm, err := pluginbuild.Compile(b.Context(), folder)
	if err != nil {
		b.Fatal(err)
	}
	want := strconv.Itoa(int(triage.Strings(text)))
	first, later := loads(b, wasm)
	p := load(b, wasm, guest.Options{})
	idle := least(3000, func() { attempt(b, p, nil, "") })
	rounds := 200
	if c.name == "typescript" { // an interpreted round takes hundreds of milliseconds
		rounds = 10
	}
	busy := least(rounds, func() { attempt(b, p, text, want) })
	kb := float64(len(text)) / 1000
	work := (busy - idle) / kb
	native, ratio := "–", "–"
	if took := c.natively(b, dir, text, file, want); took > 0 {
		native, ratio = fmt.Sprintf("%.2f µs", took/kb/1e3), fmt.Sprintf("%.1f", work*kb/took)
	}
	fmt.Printf("\n| %s | %.0f KB | %.0f ms | %.1f ms | %.0f KB | %.1f µs | %.2f µs | %s | %s |\n",
		c.name, math.Ceil(float64(len(wasm))/1000), first/1e6, later/1e6, resident(b, wasm)/1000, idle/1e3, work/1e3, native, ratio)
}

// overlay copies the files of folder over those in dir.
func overlay(b *testing.B, dir, folder string) {
	b.Helper()
	for _, pattern := range []string{"*.*", "*/*.*"} {
		files, err := filepath.Glob(filepath.Join(folder, pattern))
		if err != nil {
			b.Fatal(err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				b.Fatal(err)
			}
			to := filepath.Join(dir, strings.TrimPrefix(file, folder))
			if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
				b.Fatal(err)
			}
			if err := os.WriteFile(to, text, 0o600); err != nil {
				b.Fatal(err)
			}
		}
	}
}

// least is the least time of n calls, in nanoseconds.
func least(n int, f func()) float64 {
	best := math.MaxFloat64
	for range n {
		start := time.Now()
		f()
		best = min(best, float64(time.Since(start)))
	}
	return best
}

// attempt makes one attempt and looks at what came out.
func attempt(b *testing.B, p *guest.Plugin, body []byte, want string) {
	unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, MessageSeq: -1, Body: body}}}
	r := p.Run(b.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now, Effects: shop{}})
	if e := r.Settlement.Effects; r.Settlement.Verdict != model.VerdictCommit || (want != "" && string(e[0].Message.Body) != want) {
		b.Fatalf("got %+v, want %s", r.Settlement, want)
	}
}

// loads are the times to load a module that was never compiled here, and one that was.
func loads(b *testing.B, wasm []byte) (first, later float64) {
	b.Helper()
	first, later = math.MaxFloat64, math.MaxFloat64
	for range 3 {
		opts := guest.Options{CacheDir: b.TempDir()}
		for _, best := range []*float64{&first, &later, &later} {
			start := time.Now()
			p, err := guest.Load(b.Context(), wasm, opts)
			if err != nil {
				b.Fatal(err)
			}
			*best = min(*best, float64(time.Since(start)))
			if err := p.Close(context.Background()); err != nil {
				b.Fatal(err)
			}
		}
	}
	return first, later
}

// crowd is how many instances are measured at once.
const crowd = 64

// meeting has attempts wait for one another, so that each has an instance of its own.
type meeting struct {
	shop
	all *sync.WaitGroup
}

func (m meeting) CheckEffect(context.Context, *model.Unit, *model.Effect) error {
	m.all.Done()
	m.all.Wait()
	return nil
}

// resident is the memory that an instance takes of the machine once it has handled a message, in bytes.
func resident(b *testing.B, wasm []byte) float64 {
	b.Helper()
	p := load(b, wasm, guest.Options{})
	attempt(b, p, []byte("{}"), "")
	before := rss(b)
	var all, done sync.WaitGroup
	all.Add(crowd)
	for range crowd {
		done.Go(func() {
			unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, MessageSeq: -1, Body: []byte("{}")}}}
			p.Run(b.Context(), &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now, Effects: meeting{all: &all}})
		})
	}
	done.Wait()
	return (rss(b) - before) / (crowd - 1) // one was there
}

// rss is the private memory of this process that is in use, in bytes. It leaves out the data pages that instances share.
func rss(b *testing.B) float64 {
	b.Helper()
	debug.FreeOSMemory()
	text, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		b.Fatal(err)
	}
	var size, pages, shared int
	if _, err := fmt.Sscan(string(text), &size, &pages, &shared); err != nil {
		b.Fatal(err)
	}
	return float64((pages - shared) * os.Getpagesize())
}

// natively is the time of the same work without a sandbox, in nanoseconds; 0 where there is none.
func (c costly) natively(b *testing.B, dir string, text []byte, file, want string) float64 {
	b.Helper()
	if c.name == "go" {
		return least(200, func() { triage.Strings(text) })
	}
	if c.native == nil {
		return 0
	}
	out := filepath.Join(b.TempDir(), "native")
	args := strings.Split(strings.ReplaceAll(strings.Join(c.native, "\n"), "OUT", out), "\n")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	if said, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, said)
	}
	said, err := exec.Command(out, file).CombinedOutput()
	if err != nil {
		b.Fatal(err)
	}
	var got string
	var took float64
	if _, err := fmt.Sscan(string(said), &got, &took); err != nil || got != want {
		b.Fatalf("got %s, want %s", said, want)
	}
	return took
}
