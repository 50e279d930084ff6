package releases

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

func (s *site) wantText(text string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !regexp.MustCompile(part).MatchString(text) {
			s.Errorf("%q is missing from: %s", part, text)
		}
	}
}

// consolePage returns the HTML of the plugin's page.
func (s *site) consolePage() string {
	output, err := os.Create(s.write("console.log", nil))
	s.check(err)
	defer output.Close()
	console := s.command("console", "--port", "0")
	console.Stdout, console.Stderr = output, output
	s.check(console.Start())
	s.Cleanup(func() { _ = console.Wait() })
	var login []string // the link, and its base
	s.await("the console's link", func() bool {
		login = regexp.MustCompile(`(http://\S+)/login\S+`).FindStringSubmatch(string(s.read(output.Name())))
		return login != nil
	})
	jar, _ := cookiejar.New(nil)
	var page []byte
	for _, url := range []string{login[0], login[1] + "/plugin?name=shop"} {
		response, err := (&http.Client{Jar: jar}).Get(url)
		s.check(err)
		page, _ = io.ReadAll(response.Body)
		s.check(response.Body.Close())
	}
	return string(page)
}

func TestHealthyReleasesPrintNoWarning(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	waits := s.release("long wait")
	first := s.deploy(waits, workflows)
	s.send(traffic{"jobs", "workflow", "1", "1"})
	s.awaitOutput("until the review", "job", "list", "jobs")
	second := s.canary(s.good, workflows)
	s.wantText(second.stdout, `\d+ unfinished jobs`)
	for _, got := range []outcome{first, second, {stderr: string(s.read(s.hostLog))}} {
		if got.code != 0 || regexp.MustCompile(`(?i)\bwarn`).MatchString(got.stderr) {
			t.Errorf("got %+v", got)
		}
	}
}

func TestWorkflowsThatWaitForDaysArePromoted(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	canary := []string{"plugin", "deploy", "shop", "--file", s.release("long wait"), "--wait", "5m", "--canary", "99%"}
	s.must(canary...)
	s.send(traffic{"jobs", "workflow", "1", "3"})
	s.awaitOutput(`"canary_waiting":`, "plugin", "trial", "shop")
	s.wantText(s.must(append(canary, "--promote", "--min-attempts", "1", "--trial-timeout", "10ms")...), "deployed")
}

func TestAnAbortSaysWhatItLeavesAndOneCommandBringsItBack(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	const left = `still has \d+ unfinished jobs; .* parley job upgrade jobs --recover`
	s.wantText(s.canary(s.release("new step"), workflows).stderr, left)
	s.wantText(s.must("plugin", "trial", "shop"), left)
	s.wantText(s.must("plugin", "history", "shop"), "aborted")
	s.wantText(s.consolePage(), left, `>aborted<`)
	s.awaitLog("unfinished jobs are left on a withdrawn version")
	s.await("all jobs to begin", func() bool { return s.must("job", "list", "jobs", "--status", "queued", "-o", "json") == "" })

	s.wantText(s.start("job", "upgrade", "jobs", "--recover")().stderr, "pass --yes", `step "screen" from \d+ jobs`)
	s.wantText(s.must("job", "upgrade", "jobs", "--recover", "--yes"), `drops step "screen"`)
	s.await("all jobs to complete", func() bool {
		return strings.Count(s.must("job", "list", "jobs", "--status", "completed", "--max", "100", "-o", "json"), "\n") == 100
	})
}

func TestFailedJobsAreShownByVersion(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	for bug, messageType := range map[string]string{"throw": "workflow", "dead letter": "plain"} {
		bad := s.release(bug)
		s.deploy(bad, workflows)
		s.send(traffic{"jobs", messageType, "1", "3"})
		row := regexp.MustCompile(s.digest(bad)[:12] + ` +\d+ +\d+ +\d+ % +3 `)
		s.await("the row of "+bug, func() bool { return row.MatchString(s.must("plugin", "show", "shop")) })
		s.wantText(s.consolePage(), s.digest(bad)[:12]+`</td>.*text-bad">3</td>`)
	}
}

// cutProxy passes each request on, and ends the response to a change once the host has begun to answer.
func (s *site) cutProxy(hostURL string) *httptest.Server {
	isChange := regexp.MustCompile(`/(Deploy|Promote|RollBack)Plugin$`).MatchString
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := http.NewRequestWithContext(context.WithoutCancel(r.Context()), r.Method, hostURL+r.URL.Path, r.Body)
		request.Header, request.ContentLength = r.Header, r.ContentLength
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			s.Error(err)
			return
		}
		defer response.Body.Close()
		if isChange(r.URL.Path) {
			_, _ = io.CopyN(io.Discard, response.Body, 10)
			http.Error(w, "upstream request timeout", http.StatusGatewayTimeout)
			return
		}
		w.Header().Set("Content-Type", response.Header.Get("Content-Type"))
		w.WriteHeader(response.StatusCode)
		_, _ = io.Copy(w, response.Body)
	}))
}

func TestAChangeWhoseAnswerIsCutOffPollsForItsOutcome(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	proxy := s.cutProxy("http://" + regexp.MustCompile(`api=http://(127\.0\.0\.1:\d+)`).FindStringSubmatch(string(s.read(s.hostLog)))[1])
	defer proxy.Close()
	tokenOf := func(name string) string {
		return regexp.MustCompile(`"token":"(.*?)"`).FindStringSubmatch(s.must("token", "create", name, "--role", "deploy", "-o", "json"))[1]
	}
	ci, ada, next := tokenOf("ci"), tokenOf("ada"), s.release("long wait")
	s.env = append(s.env, "PARLEY_REDIS=", "PARLEY_NAMESPACE=", "PARLEY_REMOTE="+proxy.URL, "GITHUB_SHA=0123abc")
	for _, step := range []struct {
		token string
		args  []string
		want  string
	}{
		{ci, []string{"deploy", "--file", next, "--canary", "10%"}, "^0 .*canary"},
		{ci, []string{"rollback"}, "^0 .*the trial has ended"},
		{ci, []string{"deploy", "--file", next, "--canary", "10%"}, "^0 .*canary"},
		{ada, []string{"promote"}, "^0 .*deployed"},
		{ci, []string{"history"}, "^0 .*runs.*ci.*, promoted by .*ada.* 0123abc"},
		{ci, []string{"rollback"}, "^0 .*rolled back"},
		{ci, []string{"deploy", "--file", next}, "^0 .*deployed"},
		{ci, []string{"deploy", "--file", s.release("start")}, "^1 .*rejected by every host"},
	} {
		s.env = append(s.env, "PARLEY_TOKEN="+step.token)
		got := s.start(append([]string{"plugin", step.args[0], "shop"}, step.args[1:]...)...)()
		s.wantText(fmt.Sprint(got.code, " ", got.stdout, got.stderr), "(?s)"+step.want)
	}
}

func TestEveryCommandRejectsAModuleFromAPlainGoBuild(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newSite(t, "jobs")
	bad := s.release("go build")
	file := s.write("bad.yaml", fmt.Appendf(nil, config, t.TempDir(), "jobs", bad))
	for _, args := range [][]string{{"plugin", "inspect", bad}, {"serve", "-f", file}} {
		got := s.start(args...)()
		s.wantText(fmt.Sprint(got.code, " ", got.stderr), "(?s)^2 .*-buildmode=c-shared")
	}
}
