package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

// density has the metrics of BenchmarkDensity, by the name of its case and then by their unit.
type density map[string]map[string]float64

// measureDensity runs that benchmark of the main module at root once. It needs the parley binary, which this module does not link.
func measureDensity(ctx context.Context, root string) (density, error) {
	benchmark := exec.CommandContext(ctx, "go", "test", "./cmd/internal/cli", "-run", "^$", "-bench", "^BenchmarkDensity$", "-benchtime", "1x")
	benchmark.Dir = root
	output, err := benchmark.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("BenchmarkDensity: %w: %s", err, output)
	}
	return parseDensity(string(output)), nil
}

// densityLine matches a result. go test appends the number of cores to its name, unless that is 1.
var densityLine = regexp.MustCompile(`(?m)^BenchmarkDensity/(\S+?)(?:-\d+)?\s+\d+\s+(.*)$`)

func parseDensity(output string) density {
	cases := density{}
	for _, line := range densityLine.FindAllStringSubmatch(output, -1) {
		metrics, fields := map[string]float64{}, strings.Fields(line[2])
		for i := 0; i+1 < len(fields); i += 2 {
			if value, err := strconv.ParseFloat(fields[i], 64); err == nil {
				metrics[fields[i+1]] = value
			}
		}
		cases[line[1]] = metrics
	}
	return cases
}

func (d density) metric(name, unit string) (string, error) {
	value, ok := d[name][unit]
	if !ok {
		return "", fmt.Errorf("the report has no %s of BenchmarkDensity/%s; measure again with -pages", unit, name)
	}
	return number(value), nil
}
