//go:build linux

// Command start measures the CPU time from a restart, a deploy or an edit to a plugin's first result, beside an earlier release and Extism.
// It prints a table in Markdown. Run it in the folder bench of a clone with its history.
//
//	go run ./start [-baseline COMMIT] [-rounds 3] [-work DIR] [-rows start/small,edit/serde-rs,...]
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
)

const allRows = "start/small,start/large,start/clients-ts,deploy/small,deploy/clients-ts,message/small,message/clients-ts," +
	"build/clients-ts,build/serde-rs,edit/clients-ts,edit/serde-rs,edit/large"

// sample measures one round of one side, in CPU-seconds.
type sample func() (float64, error)

// kinds prepare a side for a row, whose name is a kind and a folder of bench/guests.
var kinds = map[string]func(ctx context.Context, s *side, guest string) (sample, error){
	"start": startFromCache, "deploy": firstDeploy, "message": furtherMessage, "build": firstBuild, "edit": editToResult,
}

func main() {
	baseline := flag.String("baseline", "851480e8", "commit of the release to compare with")
	rounds := flag.Int("rounds", 3, "interleaved rounds")
	rows := flag.String("rows", allRows, "rows to run")
	work := flag.String("work", "", "folder that keeps binaries and caches for another run (default: a temporary one)")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *baseline, *work, *rounds, strings.Split(*rows, ","))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, baseline, work string, rounds int, rows []string) (err error) {
	if rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	if work == "" {
		if work, err = os.MkdirTemp("", "parley-bench-"); err != nil {
			return err
		}
		defer os.RemoveAll(work)
	}
	sides, err := prepareSides(ctx, baseline, work)
	if err != nil {
		return err
	}
	fmt.Printf("| CPU-seconds | This build | %s | Extism | Against %[1]s |\n|---|---|---|---|---|\n", baseline)
	for _, row := range rows {
		if err := measureRow(ctx, row, sides, rounds); err != nil {
			return fmt.Errorf("%s: %w", row, err)
		}
	}
	return nil
}

func measureRow(ctx context.Context, row string, sides []*side, rounds int) error {
	kind, guest, _ := strings.Cut(row, "/")
	if kinds[kind] == nil {
		return fmt.Errorf("there is no such row: choose among %s", allRows)
	}
	if kind != "start" {
		sides = sides[:2] // without Extism
	}
	ctx, cancel := context.WithCancel(ctx)
	defer awaitChildren()
	defer cancel()
	samples, results := make([]sample, len(sides)), make([][]float64, len(sides))
	for i, s := range sides {
		var err error
		if samples[i], err = kinds[kind](ctx, s, guest); err != nil {
			return err
		}
	}
	var ratios []float64
	for round := range rounds {
		for turn := range sides {
			i := (round + turn) % len(sides)
			seconds, err := samples[i]()
			if err != nil {
				return err
			}
			results[i] = append(results[i], seconds)
		}
		ratios = append(ratios, results[0][round]/results[1][round])
	}
	cells := make([]string, 3)
	for i, result := range results {
		cells[i] = fmt.Sprintf("%.3g", median(result))
	}
	fmt.Printf("| %s | %s | %.2f (%.2f to %.2f) |\n", row, strings.Join(cells, " | "), median(ratios), slices.Min(ratios), slices.Max(ratios))
	return nil
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
