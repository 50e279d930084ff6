package drills

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// entrance is the URL of a host that is up.
func (s *site) entrance() string {
	for _, h := range s.hosts {
		if h.isUp {
			return h.api
		}
	}
	s.Fatal("no host is up")
	return ""
}

func (s *site) login() {
	jar, err := cookiejar.New(nil)
	s.ok(err)
	s.browser, s.loggedInAt = &http.Client{Jar: jar, Timeout: time.Minute}, s.entrance()
	response, err := s.browser.PostForm(s.entrance()+"/login", url.Values{"token": {s.token}})
	s.ok(err)
	s.ok(response.Body.Close())
}

var (
	tags       = regexp.MustCompile(`(?s)<svg.*?</svg>|<[^>]*>`)
	mainPart   = regexp.MustCompile(`(?s)<main.*</main>`)
	allIsQuiet = regexp.MustCompile(`Overview Need attention 0 of`)
)

// overview returns the text of the console's first page.
func (s *site) overview() string {
	if s.loggedInAt != s.entrance() {
		s.login()
	}
	response, err := s.browser.Get(s.entrance() + "/")
	s.ok(err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	s.ok(err)
	return strings.Join(strings.Fields(html.UnescapeString(tags.ReplaceAllString(string(mainPart.Find(page)), " "))), " ")
}

// withToken runs a command without the address of Redis. If it asks for that, the drill fails, and goes on with Redis.
func (s *site) withToken(line string) (string, error) {
	s.Helper()
	out, err := s.command(line, "PARLEY_REMOTE="+s.entrance(), "PARLEY_TOKEN="+s.token).CombinedOutput()
	if err != nil && strings.Contains(string(out), "needs Redis") {
		s.Errorf("TOKEN: parley %s: %s", line, out)
		out, err = s.command(line, s.redisEnv()...).CombinedOutput()
	}
	return string(out), err
}

func (s *site) monitor() string {
	out, _ := s.withToken("monitor --once") // an error names a cause too
	return out
}

// follow runs a command of the drill's section of the runbook, and returns its output. It needs no more than the role operate, unless monitor has said so.
func (s *site) follow(line string) string {
	s.Helper()
	words := strings.Fields(line)
	command := "parley " + words[0]
	if len(words) > 1 && !strings.HasPrefix(words[1], "-") {
		command += " " + words[1]
	}
	if !strings.Contains(runbookSections(s.TB)[s.section], command) {
		s.Errorf("RUNBOOK: %q does not mention %s", s.section, command)
	}
	if out, err := s.command(line, "PARLEY_REMOTE="+s.entrance(), "PARLEY_TOKEN="+s.operator).CombinedOutput(); err == nil {
		return string(out)
	} else if !strings.Contains(s.advice, "manage role") || !namesRole.MatchString(runbookSections(s.TB)[s.section]) {
		s.Errorf("ROLE: monitor or the runbook names none, and with operate, parley %s says: %s", line, out)
	}
	out, err := s.withToken(line)
	if err != nil {
		s.Fatalf("REPAIR: parley %s: %v\n%s", line, err, out)
	}
	return out
}

// apply changes the definitions in the drill's file.
func (s *site) apply(old, replacement string) {
	s.Helper()
	s.follow("apply -f " + s.write("changed.yaml", strings.Replace(s.config, old, replacement, 1)))
}

// await polls until check returns true, and reports whether it did in time.
func (s *site) await(timeout, every time.Duration, check func() bool) bool {
	tick, deadline := time.NewTicker(every), time.Now().Add(timeout)
	defer tick.Stop()
	for !check() {
		if time.Now().After(deadline) {
			return false
		}
		<-tick.C
	}
	return true
}
