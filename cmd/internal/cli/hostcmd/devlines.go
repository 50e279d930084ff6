package hostcmd

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/tracing"
)

// DevJSON is one line of dev.
type DevJSON struct {
	Step     string   `json:"step"` // ready, build, compile, config, attempt, clock or advanced
	Time     api.Time `json:"time"`
	Redis    string   `json:"redis"`
	Plugin   string   `json:"plugin"`
	SHA256   string   `json:"sha256"`
	Queue    string   `json:"queue"`
	Number   int64    `json:"sequence_number"`
	ID       string   `json:"message_id"`
	Delivery int      `json:"delivery_count"`
	Outcome  string   `json:"outcome"`
	Text     string   `json:"text"`
	Staged   []string `json:"staged"`
	Logs     []string `json:"logs"`
	API      string   `json:"api,omitempty"` // of ready: the base URL of the HTTP API
	Token    string   `json:"token,omitempty"`
	Console  string   `json:"console,omitempty"`      // of ready and config: a link that logs in once
	Type     string   `json:"message_type,omitempty"` // of an attempt, unless it is the default

	DatabaseURLs map[string]string `json:"database_urls,omitempty"` // of advanced, by name
	Messages     []api.Message     `json:"peeked,omitempty"`        // of advanced, after a fixture's peek
}

// devPrinter prints what happens in dev, and observes its attempts.
type devPrinter struct {
	out *term.Console
	w   io.Writer
	now func() time.Time // the broker's clock
	mu  sync.Mutex       // held while a line is written

	isQuiet       bool             // print only logs and failures
	onFailedBuild func(*devSource) // nil: dev goes on
}

// line writes j as JSON, or what people read, behind the time.
func (p *devPrinter) line(j *DevJSON, text string) {
	if isNotable := len(j.Logs) > 0 || j.Outcome != "" && j.Text != ""; p.isQuiet && !isNotable {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out.Settings.JSON() {
		_ = term.WriteJSON(p.w, j)
		return
	}
	_ = term.Printf(p.w, "%s %s\n", time.Time(j.Time).Local().Format(time.TimeOnly), text)
	for _, line := range j.Logs {
		_ = term.Printf(p.w, "         | %s\n", line)
	}
}

// ready says how another terminal gets at the broker. listen is host.api.listen of the config file.
func (p *devPrinter) ready(opt cmdutil.ConnectOptions, f *config.File, listen, apiURL, token, consoleURL string) {
	ready := DevJSON{Step: "ready", Time: api.Time(p.now()), Redis: opt.URL, API: apiURL, Token: token, Console: consoleURL}
	if listen != "" && apiURL != "" && apiURL != "http://"+listen {
		ready.Text = fmt.Sprintf("dev listens on %s: it takes the address from --api, not from host.api.listen (%s)", apiURL, listen)
	}
	for _, plugin := range f.Plugins {
		ready.Plugin, ready.Queue = plugin.Name, plugin.Queue
		p.line(&ready, plugin.Name+" gets the messages of queue "+plugin.Queue)
	}
	for i := range f.PluginTemplates {
		name := f.PluginTemplates[i].Name
		ready.Plugin, ready.Queue = name, name
		p.line(&ready, "a deploy to a name that matches "+name+" creates a plugin and its queue")
	}
	hasNoPlugins := len(f.Plugins)+len(f.PluginTemplates) == 0
	if hasNoPlugins {
		p.line(&ready, "there are no plugins, so the queues wait for your workers")
	}
	if p.out.Settings.JSON() {
		return
	}
	if ready.Text != "" {
		p.line(&ready, ready.Text)
	}
	command, curl := devExample(f, apiURL)
	// That terminal may be set up for production, and commands reject PARLEY_REMOTE beside PARLEY_REDIS.
	_ = term.Printf(p.w, "\nIn another terminal:\n  export PARLEY_REDIS=%s PARLEY_NAMESPACE=%s PARLEY_REMOTE= PARLEY_ENV=%s\n  parley %s\n\n",
		english.ShellWord(opt.URL), english.ShellWord(opt.Namespace), f.Environment, command)
	if apiURL == "" {
		return
	}
	_ = term.Printf(p.w, "Or over HTTP:\n  curl -H 'Authorization: Bearer %s' %s\n\n", token, curl)
	if hasNoPlugins {
		_ = term.Printf(p.w, "For a Node or Python program:\n  export PARLEY_URL=%s PARLEY_TOKEN=%s\n\n", apiURL, token)
	}
	_ = term.Printf(p.w, "Web console (the link logs you in once):\n  %s\n\n", consoleURL)
}

// built tells of a source that can run.
func (p *devPrinter) built(s *devSource, how string) {
	for _, plugin := range s.plugins {
		p.line(&DevJSON{Step: "build", Time: api.Time(p.now()), Plugin: plugin.Name, SHA256: s.digest, Queue: plugin.Queue, Text: how}, fmt.Sprintf("%s: %s, version %.12s", plugin.Name, how, s.digest))
	}
}

// failed tells why a source cannot run.
func (p *devPrinter) failed(s *devSource) {
	if p.onFailedBuild != nil {
		p.onFailedBuild(s)
		return
	}
	still := "nothing runs yet, and messages wait"
	if s.digest != "" {
		still = fmt.Sprintf("version %.12s keeps running", s.digest)
	}
	for _, plugin := range s.plugins {
		p.line(&DevJSON{Step: "build", Time: api.Time(p.now()), Plugin: plugin.Name, SHA256: s.digest, Queue: plugin.Queue, Outcome: "failed", Text: s.failure}, fmt.Sprintf("%s: %s; %s", plugin.Name, s.failure, still))
	}
}

func (p *devPrinter) reloaded(consoleURL string) {
	p.config(&DevJSON{Text: "reloaded", Console: consoleURL}, "config and plugins reloaded (other workers read .env only when they start)")
}

func (p *devPrinter) configFailed(why, consequence, consoleURL string) {
	why = p.out.Settings.Secrets.Redact(why)
	p.config(&DevJSON{Outcome: "failed", Text: why, Console: consoleURL}, why+"; "+consequence)
}

// config adds the link of a new server, which does not know the logins of the last one.
func (p *devPrinter) config(j *DevJSON, text string) {
	if j.Step, j.Time = "config", api.Time(p.now()); j.Console != "" {
		text += "; web console: " + j.Console
	}
	p.line(j, text)
}

// jumped tells of a step of the clock.
func (p *devPrinter) jumped(by time.Duration, to time.Time) {
	by = by.Round(time.Second)
	p.line(&DevJSON{Step: "clock", Time: api.Time(to), Text: by.String()}, "clock advanced by "+by.String())
}

// Attempt implements host.Observer.
func (p *devPrinter) Attempt(a *host.Attempt) host.AttemptSpan {
	first := &a.Unit.Messages[0]
	attempt := &devAttempt{p: p, messages: len(a.Unit.Messages), line: DevJSON{
		Step: "attempt", Plugin: a.Plugin, SHA256: a.Digest, Queue: a.Queue, Number: first.SequenceNumber, ID: first.MessageID, Delivery: a.Number,
	}}
	if first.Kind == broker.KindApp && first.Type != broker.TypeDefault {
		attempt.line.Type = first.Type
	}
	return attempt
}

// Died implements host.Observer; a host that dies takes this command with it.
func (p *devPrinter) Died(*model.DeadAttempt) {}

// LeaseLost implements host.Observer; each attempt tells of itself.
func (p *devPrinter) LeaseLost(string, string, int) {}

// devAttempt follows one attempt until there is a line to print.
type devAttempt struct {
	p        *devPrinter
	line     DevJSON
	messages int
	ended    model.Settlement
	fault    error
	lastTry  bool // of a workflow's step
}

// Traceparent implements host.AttemptSpan.
func (a *devAttempt) Traceparent() string { return "" }

// Ran implements host.AttemptSpan.
func (a *devAttempt) Ran(res *host.Result) {
	a.ended, a.fault = res.Settlement, res.Fault
	a.lastTry = res.Workflow != nil && res.Workflow.LastTry
	for _, l := range res.Logs {
		a.line.Logs = append(a.line.Logs, l.Text)
	}
	if a.ended.Verdict == model.VerdictCommit {
		a.line.Staged = stagedTexts(&a.ended)
	}
}

// Settled implements host.AttemptSpan.
func (a *devAttempt) Settled(s host.Settled) {
	a.line.Time, a.line.Outcome, a.line.Text = api.Time(a.p.now()), tracing.Outcome(s.Consequence), a.why(s)
	outcome := devOutcomes[s.Consequence]
	if s.Consequence == model.RolledBack && a.lastTry {
		outcome = "failed, and the step has no attempt left"
	}
	if s.CancelledJob(&a.ended) {
		outcome = string(broker.JobCancelled)
		a.line.Outcome, a.line.Text, a.line.Staged = outcome, "", nil
	}
	text := fmt.Sprintf("%s: message %d", a.line.Queue, a.line.Number)
	if a.line.Type != "" {
		text += " (" + a.line.Type + ")"
	}
	if a.messages > 1 {
		text += fmt.Sprintf(" and %d more", a.messages-1)
	}
	if a.line.Delivery > 1 {
		text += fmt.Sprintf(", attempt %d", a.line.Delivery)
	}
	text += ": " + outcome
	if a.line.Text != "" {
		text += ": " + a.line.Text
	} else if len(a.line.Staged) > 0 {
		text += ", " + strings.Join(a.line.Staged, ", ")
	}
	a.p.line(&a.line, text)
}

// devOutcomes are the consequences as people read them.
var devOutcomes = [...]string{
	model.Committed:    "done",
	model.RolledBack:   "failed, will retry",
	model.DeadLettered: "dead letter",
	model.QueueTurned:  "failed, and the queue is OFF",
	model.Released:     "released",
	model.Refused:      "effects were rejected, will retry",
	model.Lost:         "timed out, will retry",
	model.Postponed:    "postponed, which counts only with on_unavailable: fail",
}

// why is the reason of an attempt that did not commit.
func (a *devAttempt) why(s host.Settled) string {
	reason, text := a.ended.ReasonFor(s.Consequence), a.ended.FailText
	switch {
	case s.Err != nil:
		return s.Err.Error()
	case a.fault != nil:
		return a.fault.Error()
	case reason == "":
		return ""
	case a.ended.Verdict == model.VerdictDeadLetter:
		text = a.ended.Description
	}
	return strings.TrimSuffix(reason+": "+term.FirstFrame(text), ": ")
}
