package drills

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/tier"
)

var (
	otherBinary = flag.String("parley", "", "drill this binary instead of the checkout's")
	rulesFile   = flag.String("rules", "../../tracing/dashboards/alerts.yml", "the alert rules")
)

// drill is an incident and its repair.
type drill struct {
	name    string
	section string // of the runbook
	config  string // of the first host; see site.write

	redisUser    string // the ACL of the hosts; "": none
	otherRedis   string // the URL of servers that the drill has started itself
	ownsPostgres bool

	cause  func(*site)
	says   string // a regular expression for the cause, in the overview and in monitor
	alerts []string
	silent string // an alert that must not fire
	isLong bool   // its alerts wait for longer than a phase
	repair func(*site)
}

const (
	drillsAtOnce  = 12 // they mostly wait
	noticeTimeout = 150 * time.Second
	alertTimeout  = 45 * time.Second
	pageInterval  = time.Second
	scrapeEvery   = 5 * time.Second // a host caches its metrics for so long
)

func newTools(t testing.TB, plugin string) *tools {
	shared := &tools{binary: *otherBinary, module: compiled.PluginFile(t, plugin)}
	if shared.binary == "" {
		var err error
		if shared.binary, err = compiled.Parley(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return shared
}

func TestDrills(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	shared := newTools(t, "testdata/shop")
	shared.sharedPostgres = pgtest.Start(t)
	var all sync.WaitGroup // t.Parallel would run only as many as there are cores
	room := make(chan struct{}, drillsAtOnce)
	start := func(d *drill, run func(*site)) {
		room <- struct{}{}
		all.Go(func() {
			defer func() { <-room }()
			t.Run(d.name, func(t *testing.T) { run(newSite(t, d, shared)) })
		})
	}
	start(&healthySystem, (*site).expectNothing)
	for i := range drills {
		start(&drills[i], (*site).run)
	}
	all.Wait()
}

func (s *site) run() {
	before := s.scrape()
	s.cause(s)
	cause := regexp.MustCompile(s.says)
	var text string
	if !s.await(noticeTimeout, pageInterval, func() bool { text = s.overview(); return cause.MatchString(text) }) {
		s.Errorf("OVERVIEW does not say %s:\n%s", s.says, text)
	}
	if text = s.monitor(); !cause.MatchString(text) {
		s.Errorf("MONITOR does not say %s:\n%s", s.says, text)
	} else if hasIncidents := strings.Contains(text, "Runbook: "); hasIncidents && !strings.Contains(text, "Runbook: "+s.section) {
		s.Errorf("RUNBOOK: monitor does not lead to %q:\n%s", s.section, text)
	}
	s.Log(text)
	s.advice = strings.Join(strings.Fields(text), " ")
	var during []scrape
	var firing []string
	if !s.await(alertTimeout, scrapeEvery, func() bool {
		if during = []scrape{before, s.scrape()}; s.isLong {
			during = append(during, during[1], during[1])
		}
		firing = s.firing(during...)
		return !slices.ContainsFunc(s.alerts, func(alert string) bool { return !slices.Contains(firing, alert) })
	}) {
		s.Errorf("ALERT: %v fire, want %v", firing, s.alerts)
	}
	if slices.Contains(firing, s.silent) {
		s.Errorf("ALERT: %s fires", s.silent)
	}
	s.repair(s)
	s.awaitQuiet(func() []scrape { return append(during, s.scrape()) })
}

func (s *site) awaitQuiet(phases func() []scrape) {
	var text string
	if !s.await(noticeTimeout, pageInterval, func() bool { text = s.overview(); return allIsQuiet.MatchString(text) }) {
		s.Errorf("QUIET: the overview says:\n%s", text)
	}
	if !s.await(alertTimeout, scrapeEvery, func() bool { text = s.monitor(); return isOnlyTheTable(text) }) {
		s.Errorf("QUIET: monitor says:\n%s", text)
	}
	var firing []string
	if !s.await(alertTimeout, scrapeEvery, func() bool { firing = s.firing(phases()...); return firing == nil }) {
		s.Errorf("QUIET: %v fire", firing)
	}
}

func isOnlyTheTable(monitor string) bool {
	return strings.Contains(monitor, "ACTIVATION") && !strings.Contains(monitor, "\n\n")
}

// expectNothing watches for longer than any threshold of the overview.
func (s *site) expectNothing() {
	before := s.scrape()
	s.cause(s)
	var text string
	if s.await(90*time.Second, pageInterval, func() bool { text = s.overview(); return !allIsQuiet.MatchString(text) }) {
		s.Errorf("QUIET: the overview says:\n%s", text)
	}
	if text = s.monitor(); !isOnlyTheTable(text) {
		s.Errorf("QUIET: monitor says:\n%s", text)
	}
	if firing := s.firing(before, s.scrape()); firing != nil {
		s.Errorf("QUIET: %v fire", firing)
	}
}

func read(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runbookSections returns the text under each heading.
func runbookSections(t testing.TB) map[string]string {
	sections := map[string]string{}
	for _, section := range strings.Split(read(t, "../../docs/operations/runbook.md"), "\n## ")[1:] {
		heading, text, _ := strings.Cut(section, "\n")
		sections[heading] = text
	}
	return sections
}

func TestEveryAlertAndEverySectionOfTheRunbookHasADrill(t *testing.T) {
	t.Parallel()
	sections, drilled := runbookSections(t), map[string]bool{
		"An audit fails":                   true, // only the audit finds it, and the runbook's page test causes and repairs it
		"The diagnosis is incomplete":      true, // it takes millions of conversations, so package admin tests it
		"A plugin leaks or floods the log": true, // by TestCarelessNeighbours
		"ParleyRareJobFailed":              true, // it begins after five quiet minutes, so package server tests it with a clock that it moves
		"Timers are late":                  true, // a symptom of "Redis rejects writes", whose drill raises its alert
		"Redis keeps only snapshots":       true, // it has no alert, so package admin tests it
		"Redis has lost a deploy":          true, // it has no alert, so package server tests it
	}
	for _, d := range drills {
		if sections[d.section] == "" || len(d.alerts) == 0 {
			t.Errorf("the drill %q needs a section of the runbook and an alert", d.name)
		}
		for _, name := range append(d.alerts, d.section) {
			drilled[name] = true
		}
	}
	for heading := range sections {
		if !drilled[heading] {
			t.Errorf("no drill causes %q of the runbook", heading)
		}
	}
	for _, alert := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, *rulesFile), -1) {
		if !drilled[alert[1]] {
			t.Errorf("no drill raises %s", alert[1])
		}
	}
}
