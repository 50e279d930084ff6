//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestJSONFields compares the golden files, which have an example of every object that a command prints. Each object of a release must
// have a counterpart with all of its fields, at the same paths and of the same types.
func TestJSONFields(t *testing.T) {
	eachRelease(t, func(t *testing.T, old *build) {
		var breaks []string
		now := jsonShapes(t, current)
		for _, was := range jsonShapes(t, old) {
			fewest := was
			for _, is := range now {
				missing := slices.DeleteFunc(slices.Clone(was), func(field string) bool { return slices.Contains(is, field) })
				if len(missing) < len(fewest) {
					fewest = missing
				}
			}
			breaks = append(breaks, outermost(fewest)...)
		}
		wantOnlyKnownBreaks(t, old, "json", breaks)
	})
}

// outermost leaves out what follows from the loss of a field: its type and its members.
func outermost(missing []string) []string {
	return slices.DeleteFunc(slices.Clone(missing), func(field string) bool {
		return slices.ContainsFunc(missing, func(outer string) bool {
			path, _, _ := strings.Cut(outer, " ")
			return strings.HasPrefix(field, outer+" ") || strings.HasPrefix(field, path+".")
		})
	})
}

// TestJSONOfCommands checks that the commands themselves print those fields.
func TestJSONOfCommands(t *testing.T) {
	compareNames(t, "output", func(t *testing.T, b *build) (fields []string) {
		c, _ := pair(t, b)
		c.apply(definitions)
		_, handle := c.converse("")
		for _, line := range []string{
			"send q --body x", "peek q", "receive q --settle dead-letter", "deadletter list q", "deadletter show q 1", "deadletter resubmit q 1",
			"queue show q", "queue list", "queue disable q", "dialog list", "dialog retained H", "dialog send H --body x", "dialog show H", "dialog receive home",
		} {
			walkJSON(line+" ", []any(c.run(strings.Replace(line, "H", handle, 1))), func(path string, _ any) {
				if !strings.Contains(path, ".transmission.") { // a known conflict of TestJSONFields
					fields = append(fields, path)
				}
			})
		}
		return fields
	})
}

func jsonShapes(t *testing.T, b *build) (shapes [][]string) {
	text, err := os.ReadFile(filepath.Join(need(t, b.source), need(t, b.cliTestdata), "fields.golden"))
	check(t, err)
	for _, row := range parseRows(t, text) {
		var fields []string
		walkJSON("", row, func(path string, v any) {
			if fields = append(fields, path); v != nil {
				fields = append(fields, fmt.Sprintf("%s as %T", path, v))
			}
		})
		shapes = append(shapes, fields)
	}
	return shapes
}

// TestJSONTags covers the optional fields that no example has.
func TestJSONTags(t *testing.T) {
	compareNames(t, "tag", inSource(regexp.MustCompile("`json:\"(\\w+)"), "cmd/runtime", "api", "admin", "client", "server", "host/deploy",
		"internal/cli", "internal/cli/*", "cmd/internal/cli", "cmd/internal/cli/*"))
}

// TestTelemetryNames covers span attributes, and the metrics that one attempt does not produce.
func TestTelemetryNames(t *testing.T) {
	compareNames(t, "telemetry", inSource(regexp.MustCompile(`[(:] *"(parley\.[a-z_.]+)"`), "tracing"))
}

// inSource finds the first group of a pattern in the files of a package.
func inSource(pattern *regexp.Regexp, dirs ...string) func(*testing.T, *build) []string {
	return func(t *testing.T, b *build) (names []string) {
		var files []string
		for _, dir := range dirs {
			found, err := filepath.Glob(filepath.Join(need(t, b.source), dir, "*.go"))
			check(t, err)
			files = append(files, found...)
		}
		for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
			text, err := os.ReadFile(file)
			check(t, err)
			for _, m := range pattern.FindAllSubmatch(text, -1) {
				names = append(names, string(m[1]))
			}
		}
		return names
	}
}

var (
	promSample = regexp.MustCompile(`(?m)^((?:parley|messaging)_\w+)(.*)$`)
	promLabel  = regexp.MustCompile(`[{,](\w+)="`)
)

// TestMetrics compares the names and labels that Prometheus scrapes from a host that has handled a message.
func TestMetrics(t *testing.T) {
	compareNames(t, "metric", func(t *testing.T, b *build) (names []string) {
		c, _ := pair(t, b)
		oldest := oldestSelected(releases)
		need(t, oldest.plugin)
		address := freeAddress(t)
		defer c.serve(forwarding(t, oldest, fmt.Sprintf("telemetry: {prometheus: %q}", address)))()
		for range 2 { // the first attempt is counted before the second commits
			c.run("send in --body x --session s")
			c.want("receive out --wait 1m", "body", "x")
		}
		for _, sample := range promSample.FindAllStringSubmatch(scrape(t, address), -1) {
			names = append(names, sample[1])
			for _, label := range promLabel.FindAllStringSubmatch(sample[2], -1) {
				if strings.HasPrefix(label[1], "otel_scope_") { // the exporter adds these to every series
					names = append(names, label[1])
				} else {
					names = append(names, sample[1]+" "+label[1])
				}
			}
		}
		return names
	})
}
