package console

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

const smallestModule = "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01" +
	"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41\x00\x0b"

// withCustomers has a host that runs an earlier version of sixty plugins of a template.
// Every tenth has an error of its own, t-55 is paused, and nothing consumes the queue shared.
func withCustomers(t *testing.T) *site {
	s := withQueues(t, "shared")
	f, err := config.Parse("f.yaml", []byte(`plugin_templates: [{name: "t-*", queue: {jobs: {}}}]`))
	s.ok(err)
	defs, err := f.Resolve(s.ctx, inclient.Store(s.admin.Client()))
	s.ok(err)
	plan, err := s.admin.PlanApply(s.ctx, defs)
	s.ok(err)
	_, err = s.admin.Apply(s.ctx, plan)
	s.ok(err)
	host := model.HostReport{Name: "web1"}
	for i := range 60 {
		name := fmt.Sprintf("t-%02d", i)
		_, err := s.admin.DeployPlugin(s.ctx, api.DeployRequest{Plugin: name, Module: []byte(smallestModule)}, nil)
		s.ok(err)
		host.Monitors = append(host.Monitors, model.MonitorReport{Queue: name, Plugin: name, Stamp: "s", Digest: strings.Repeat("e", 64), Committed: 2})
		for n := 0; i%10 == 9 && n < i/10+1; n++ {
			s.deadLetter(name, api.Outgoing{}, "Bug", "of "+name)
		}
	}
	s.ok(s.broker.PublishHost(s.ctx, host, time.Hour))
	_, err = s.admin.Client().Send(s.ctx, "shared", api.Outgoing{})
	s.ok(err)
	_, err = s.admin.Client().Send(s.ctx, "t-55", api.Outgoing{})
	s.ok(err)
	_, err = s.admin.SetQueueStatus(s.ctx, "t-55", broker.QueueReceiveDisabled)
	s.ok(err)
	s.handler.invalidate()
	return s
}

func TestCustomersOwnFailuresAreOneBannerBelowTheSystems(t *testing.T) {
	t.Parallel()
	s := withCustomers(t)
	page := s.login(api.RoleRead).get("").want(200, "7 of 60 plugins of t-* need attention", "6 failing", "The worst: Jobs of t-59 are dead-lettered.", "Next: start a host")
	if got := fmt.Sprint(regexp.MustCompile(`class="notice[^"]*">`).FindAllString(page.body, -1)); got != `[class="notice warn"> class="notice">]` {
		t.Errorf("the banners are %s", got)
	}
	s.login(api.RoleRead, "t-19").get("").want(200, "Jobs of t-19 are dead-lettered").lacks("t-55", "of 60")
}

func TestWhatTheSystemDoesToManyCustomersIsOneOfItsBanners(t *testing.T) {
	t.Parallel()
	s := withCustomers(t)
	for i := range 8 {
		s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "web1", Removed: []string{fmt.Sprint("t-0", 9-i)}}, time.Hour))
		_, err := s.admin.Client().Send(s.ctx, fmt.Sprint("t-0", 9-i), api.Outgoing{})
		s.ok(err)
	}
	s.handler.invalidate()
	page := s.login(api.RoleRead).get("").want(200, "shared is not consumed", "t-09 is not consumed", "7 more plugins of t-*")
	if got := strings.Count(page.body, `class="notice warn"`); got != 2 {
		t.Errorf("got %d banners of the system, want 2", got)
	}
}

func TestTheListOfPluginsHasTheWorstFirst(t *testing.T) {
	t.Parallel()
	b := withCustomers(t).login(api.RoleRead)
	for target, want := range map[string]string{"plugins": "t-59 t-49 t-39", "plugins?sort=name": "t-00 t-01 t-02", "plugins?sort=dead": "t-59 t-49 t-39"} {
		var names []string
		for _, found := range regexp.MustCompile(`>(t-\d\d)</a>`).FindAllStringSubmatch(b.get(target).want(200).body, 3) {
			names = append(names, found[1])
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s begins with %s, want %s", target, got, want)
		}
	}
	b.get("plugins").want(200, "receive disabled", "failing", "Backlog", "eeeeeeeeeeee", "1–50 of 60").lacks(fmt.Sprintf(">%.6x<", sha256.Sum256([]byte(smallestModule))))
	b.get("plugins?sort=x").want(400)
}

func TestAHostHasOneRowForATemplate(t *testing.T) {
	t.Parallel()
	b := withCustomers(t).login(api.RoleRead)
	b.get("hosts").want(200, "60 loaded", "120").lacks("t-07")
	b.get("hosts?q=t-07").want(200, "t-07").lacks("60 loaded")
}

func TestARepeatedErrorIsOneRowOfTheTraces(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "noisy", "quiet")
	failure := func(queue string, n int, text string) broker.Step {
		at := time.Now().Add(time.Duration(n-200) * time.Second)
		return broker.Step{Kind: model.StepAttempt, At: at, Queue: queue, MessageID: fmt.Sprint("m", n), Number: int64(n), Attempt: 1, Reason: "HandlerError", Text: text}
	}
	steps := []broker.Step{failure("quiet", 1, "the card has expired"), failure("noisy", 2, "out of stock")}
	for n := 10; n < 160; n++ {
		steps = append(steps, failure("noisy", n, fmt.Sprint("no order ", n)))
	}
	recovered := broker.Step{Kind: model.StepAttempt, At: time.Now(), Queue: "quiet", MessageID: "m1", Number: 1, Attempt: 2, Outcome: "committed"}
	s.ok(s.broker.KeepSteps(s.ctx, append(steps, recovered)))
	b := s.login(api.RoleRead)
	page := b.get("trace").want(200, "the card has expired", "attempt 2", "committed", "out of stock", "no order 159", "at least 150 times").lacks("no order 158")
	b.get(page.target("at least 150 times")).want(200, "no order 159", "no order 158").lacks("the card has expired")
}

func TestAPluginThatNoHostHasLoadedShowsNoCountOfAttempts(t *testing.T) {
	t.Parallel()
	s := withCustomers(t)
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "web1", Removed: []string{"t-59"}}, time.Hour))
	s.handler.invalidate()
	b := s.login(api.RoleRead)
	b.get("plugins?q=t-59").want(200, "not loaded")
	b.get("plugins?q=t-49").want(200, "t-49").lacks("not loaded")
}

func TestAHostShowsAQueueAsOffOnlyWhileItIs(t *testing.T) {
	t.Parallel()
	s := withCustomers(t)
	monitors := []model.MonitorReport{{Queue: "t-01", Plugin: "t-01", Off: true}, {Queue: "t-55", Plugin: "t-55", Off: true}}
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "web2", Monitors: monitors}, time.Hour))
	s.handler.invalidate()
	b := s.login(api.RoleRead)
	b.get("hosts?q=t-55").want(200, "queue off")
	b.get("hosts?q=t-01").want(200, "web2").lacks("queue off")
}
