// Package push is a plugin without WebAssembly: a host.Runner that POSTs each message to a URL, the plugin's or its own. A 2xx response commits.
// An unavailable destination postpones the message by the rules of package outbound, 410 dead-letters it, and any other response is a failure that counts.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package push

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// Secrets are the secrets of a plugin, whose values can change while it runs. *guest.Secrets implements it.
type Secrets interface {
	// Value returns the secret of that name, or "".
	Value(name string) string
	// Redact redacts the secrets in text, which may have been truncated.
	Redact(text string, truncated bool) string
}

// Options configures a Pusher.
type Options struct {
	URL     string            // granted implicitly; ${NAME} in its path or query is replaced with that secret
	Headers map[string]string // ${NAME} in a value is replaced with that secret
	// SigningSecrets name the secrets that sign each request as Standard Webhooks specifies. Use two while the receiver changes its key.
	SigningSecrets []string
	Secrets        Secrets          // nil: none
	Timeout        time.Duration    // of one request; 0: that of outbound.DefaultLimits at first, and 5 minutes from the third try
	Client         *outbound.Client // sends the requests

	// URLProperty names the property that has each message's URL, in the place of URL. Each URL is signed with keys of its own; see SigningKeys.
	URLProperty string
	// Grants are where those URLs may lead.
	Grants []outbound.Grant
}

// Pusher implements host.Runner. Its plugin must have a Top of 1.
type Pusher struct {
	options Options
	origin  outbound.Origin // of Options.URL
	rules   outbound.Rules
}

var _ host.Runner = (*Pusher)(nil)

// keptResponse is how much of a response is read. Reading a short one to its end lets the connection be reused.
const keptResponse = 16 << 10

// shownResponse is how much of a response the error of an attempt keeps.
const shownResponse = 1 << 10

// longestTimeout is what a default timeout grows to. It equals the default time limit of a handler.
const longestTimeout = 5 * time.Minute

// New checks the options and returns a Pusher. Its errors repeat no secret, and nothing of the URL.
func New(o Options) (*Pusher, error) {
	if o.Secrets == nil {
		o.Secrets = noSecrets{}
	}
	limits := outbound.Limits{Request: 2 * model.GreatestMessageSize, Response: keptResponse, Time: o.Timeout}
	p := &Pusher{options: o, rules: outbound.Rules{Limits: limits.WithDefaults(), Truncate: true, PostponeConflict: true}}
	if o.Timeout == 0 {
		p.rules.MaxTime = longestTimeout
	}
	if o.URLProperty != "" {
		p.rules.Grants, p.rules.BreakerPerURL = o.Grants, true
		return p, p.checkMessageURLs()
	}
	req, err := p.newRequest(nil)
	if err != nil {
		return nil, err
	}
	p.origin, _ = outbound.OriginOf(req.URL) // NewRequest has checked it
	p.rules.Grants = []outbound.Grant{{Origin: p.origin}}
	return p, p.authenticate(req, "", "", time.Time{})
}

func (p *Pusher) checkMessageURLs() error {
	if p.options.URL != "" || len(p.options.Grants) == 0 {
		return errors.New("URLProperty needs Grants, and excludes URL")
	}
	for name, value := range p.options.Headers {
		if err := CheckSharedHeader(name, value); err != nil {
			return err
		}
	}
	return p.authenticate(&model.HTTPRequest{Header: http.Header{}}, "", "", time.Time{})
}

type noSecrets struct{}

func (noSecrets) Value(string) string               { return "" }
func (noSecrets) Redact(text string, _ bool) string { return text }

// Run implements host.Runner.
func (p *Pusher) Run(ctx context.Context, inv *host.Invocation) (res host.Result) {
	res.Settlement = model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}
	req, err := p.request(inv)
	if errors.As(err, &destinationError{}) {
		deadLetter(&res.Settlement, reasonInvalidDestination, err.Error())
		return res
	}
	if err != nil { // a reloaded secret is unusable, which is no fault of the message
		res.Fault = fmt.Errorf("%w: %w", model.ErrNotStarted, err)
		return res
	}
	// Closing the connection would not stop most destinations, and only the response says that one has finished with a cancelled job.
	ctx, stop := host.WithoutJobCancel(ctx)
	defer stop()
	start := time.Now()
	session := outbound.NewSession(ctx, p.options.Client, p.rulesFor(inv), inv, p.redact)
	var resp *model.HTTPResponse
	call, err := session.Start(req)
	if err == nil {
		resp, err = session.Wait(call)
	}
	switch s := &res.Settlement; {
	case err == nil && resp.Status/100 == 2:
		s.Verdict = model.VerdictCommit
		p.stageResult(ctx, inv, &res, resp.Body)
	case errors.Is(err, outbound.ErrTooLarge) && call != nil:
		rejectResponse(s, fmt.Errorf("it has more than %d MiB; respond with a reference to the data", outbound.DefaultLimits.Response>>20))
	case p.options.URLProperty != "" && errors.Is(err, outbound.ErrDenied):
		deadLetter(s, model.ReasonCapabilityDenied, p.redact(explainMissingGrant(err).Error()))
	case err == nil || ctx.Err() == nil:
		p.fail(s, req, resp, err)
		if !session.Postpone(&res) && err == nil && resp.Status == http.StatusGone {
			deadLetter(s, reasonGone, s.FailText)
		}
	}
	res.Calls, res.Elapsed = session.End(), time.Since(start)
	return res
}

func deadLetter(s *model.Settlement, reason, description string) {
	*s = model.Settlement{Unit: s.Unit, Verdict: model.VerdictDeadLetter, Reason: reason, Description: description}
}

func (p *Pusher) redact(text string) string { return p.options.Secrets.Redact(text, false) }

// fail makes s a rollback that keeps the error, or the status and the start of the response.
func (p *Pusher) fail(s *model.Settlement, req *model.HTTPRequest, resp *model.HTTPResponse, err error) {
	s.Verdict, s.FailReason, s.Pause = model.VerdictRollback, model.ReasonHandlerError, -1
	if errors.Is(err, outbound.ErrDenied) {
		s.FailReason = model.ReasonCapabilityDenied
	}
	if err != nil {
		s.FailText = p.redact(err.Error())
		return
	}
	body := p.options.Secrets.Redact(string(resp.Body[:min(len(resp.Body), shownResponse)]), len(resp.Body) > shownResponse)
	origin, _ := outbound.OriginOf(req.URL) // NewRequest has checked it
	status := outbound.StatusLine(resp.Status)
	if resp.Status/100 == 3 {
		status += " (redirects are not followed; use the final URL)"
	}
	s.FailText = fmt.Sprintf("POST %s: %s: %s", origin, status, cmp.Or(strings.TrimSpace(strings.ToValidUTF8(body, "\uFFFD")), "no body"))
}

// Digest identifies the destination, since there is no module.
func (p *Pusher) Digest() string {
	sum := sha256.Sum256([]byte("push " + cmp.Or(p.options.URLProperty, p.origin.String())))
	return hex.EncodeToString(sum[:])
}

// Inspect implements host.Inspected. Time is the only limit that a push plugin can set.
func (p *Pusher) Inspect() host.Inspection {
	state := p.options.Client.Inspect(&p.rules, p.redact)
	state.CallsOut, state.Limits = true, model.AttemptLimits{HTTPTime: p.rules.Limits.Time}
	return state
}

// Close implements host.Runner. The client belongs to the caller.
func (*Pusher) Close(context.Context) error { return nil }
