package main

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"parley/bench/contenders"
	"parley/bench/measure"
)

var (
	//go:embed pages/performance.tmpl
	performanceTemplate string
	//go:embed pages/sizing.tmpl
	sizingTemplate string
	//go:embed pages/readme.tmpl
	readmeTemplate string
)

var readmeSection = regexp.MustCompile(`(?s)^(.*\n## Performance\n\n).*?(\n## .*)$`)

// pageRows returns the rows whose workloads the templates name.
func pageRows() []row {
	shown := func(workload string) bool {
		return workload == "" || strings.Contains(performanceTemplate+sizingTemplate+readmeTemplate, strconv.Quote(workload))
	}
	return slices.DeleteFunc(slices.Clone(allRows), func(r row) bool { return !shown(r.ours) || !shown(r.theirs) })
}

// pageCount gives Node workers enough messages for their JIT compiler to warm up, and halves the workloads that take longest.
func pageCount(work measure.Workload, messages int) int {
	switch work.Name {
	case contenders.ParleyNode, contenders.BullMQDrain, contenders.ParleyNodeSends, contenders.ParleyNodeStarts, contenders.BullMQAdds:
		return max(work.Count, messages*2/5)
	case contenders.ParleyClusterSend, contenders.ParleyHotSession, contenders.Asynq, contenders.AsynqAPI,
		contenders.ParleyTriage, contenders.AsynqTriage, contenders.ParleyFair100, contenders.ParleyRateLimited,
		contenders.ParleyPostgres, contenders.RiverUpdate, contenders.ParleyRelay, contenders.RiverEmpty,
		contenders.AsynqEndToEnd16, contenders.BullMQEndToEnd16, contenders.ParleyAPI, contenders.ParleyAPIKeyed:
		return work.Count / 2
	}
	return work.Count
}

// writePages rewrites the measured figures of the repository at root. It changes nothing if the report lacks one.
func writePages(root string, r report) error {
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		return fmt.Errorf("-pages needs the repository's root: %w", err)
	}
	around := readmeSection.FindSubmatch(readme)
	if around == nil {
		return errors.New("-pages needs the repository's root: README.md has no section Performance")
	}
	pages := map[string][]byte{}
	for path, source := range map[string]string{
		"docs/performance.md": performanceTemplate, "docs/operations/sizing.md": sizingTemplate, "README.md": readmeTemplate,
	} {
		var page bytes.Buffer
		if err := template.Must(template.New(path).Funcs(r.pageFuncs()).Parse(source)).Execute(&page, r); err != nil {
			return err
		}
		pages[path] = page.Bytes()
	}
	pages["README.md"] = slices.Concat(around[1], pages["README.md"], around[2])
	for path, page := range pages {
		if err := os.WriteFile(filepath.Join(root, path), page, 0o644); err != nil {
			return err
		}
	}
	return writeChart(filepath.Join(root, "docs/images/throughput.svg"), r)
}

func (r report) pageFuncs() template.FuncMap {
	return template.FuncMap{
		"of": r.workload, "natsVersions": r.natsVersions, "losses": r.losses, "peer": peerName, "density": r.Density.metric,
		"number": number, "withUnit": withUnit, "ceil": math.Ceil,
		"median": func(workload string, version ...string) (string, error) {
			s, err := r.workload(workload, version...)
			return number(s.Median), err
		},
		"add": func(a, b float64) float64 { return a + b },
		"mul": func(a, b float64) float64 { return a * b },
		"div": func(a, b float64) float64 { return a / b },
	}
}

// workload finds a summary by its name and, for JetStream, the server's version.
func (r report) workload(name string, version ...string) (summary, error) {
	name = strings.Join(append([]string{name}, version...), ":")
	for _, s := range r.Workloads {
		if s.Name == name && len(valuesOf(r.Results, name)) > 0 {
			return s, nil
		}
	}
	return summary{}, fmt.Errorf("the report has no result of %s; measure again, or remove it from the template in bench/pages", name)
}

func (r report) natsVersions() (versions []string) {
	for _, s := range r.Workloads {
		if version, ok := strings.CutPrefix(s.Name, contenders.JetStream+":"); ok {
			versions = append(versions, version)
		}
	}
	return versions
}

// losses returns the rows in which another product has the better median.
func (r report) losses() (lost []comparison) {
	for _, c := range r.Rows {
		behind := c.Ours < c.Theirs
		if c.Kind == measure.Latency {
			behind = c.Ours > c.Theirs
		}
		isParleyAgainstPeer := peerName(c.Parley) == "" && peerName(c.Against) != ""
		if behind && c.Ratios != nil && isParleyAgainstPeer {
			lost = append(lost, c)
		}
	}
	return lost
}

// peerName returns the product that a workload measures, or "" for Parley and raw Redis commands.
func peerName(workload string) string {
	_, version, _ := strings.Cut(workload, ":")
	for _, product := range []string{"JetStream", "asynq", "BullMQ", "DBOS", "River", "Extism"} {
		if strings.HasPrefix(workload, strings.ToLower(product)) {
			return strings.TrimSpace(product + " " + version)
		}
	}
	return ""
}

// number keeps at most three significant digits, and a decimal only below 10.
func number(value float64) string {
	if value < 10 {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0")
	}
	unit := math.Pow(10, max(0, math.Floor(math.Log10(value))-2))
	return thousands(math.Round(value/unit) * unit)
}

func withUnit(kind measure.Kind, value float64) string {
	switch kind {
	case measure.Latency:
		return number(value/1000) + " ms"
	case measure.Efficiency:
		return number(value) + " per CPU second"
	case measure.HostMemory:
		if value < 0.1*(1<<20) { // within the measurement's noise
			return "under 0.1 MiB"
		}
		return number(value/(1<<20)) + " MiB"
	default:
		return number(value) + " per second"
	}
}
