package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model/caller"
	"parley/internal/model/convert"
)

const problemMediaType = "application/problem+json"

// statusClientGone is nginx's status for a client that closed its connection first. Only metrics see it.
const statusClientGone = 499

// problem is an error as RFC 9457 describes it.
type problem struct {
	Type   string `json:"type" doc:"urn:parley:error: followed by the code"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail" doc:"What happened, for people"`
	Code   string `json:"code" doc:"The reason, for programs, such as MessagingEntityNotFound"`
	Number int    `json:"number,omitempty" doc:"Service Broker's error number, if there is one"`
	Hint   string `json:"hint,omitempty" doc:"What an operator can do with the command line; only for unscoped and deploy tokens"`

	Hosts []api.HostVersion `json:"plugin_hosts,omitempty" doc:"With the code VersionRefused: each host that rejects the version, and why"`
}

func newProblem(status int, code, detail string) *problem {
	if len(detail) > maxDetailBytes { // the remedy comes last
		detail = strings.ToValidUTF8(detail[:maxDetailBytes/4]+"…"+detail[len(detail)-maxDetailBytes/4:], "")
	}
	return &problem{Type: "urn:parley:error:" + code, Title: http.StatusText(status), Status: status, Detail: detail, Code: code}
}

// Error implements error.
func (p *problem) Error() string { return p.Detail }

// GetStatus implements huma.StatusError.
func (p *problem) GetStatus() int { return p.Status }

// ContentType implements huma.ContentTypeFilter.
func (*problem) ContentType(string) string { return problemMediaType }

var statusOfKind = map[broker.ErrorKind]int{
	broker.ErrorInvalid:         http.StatusUnprocessableEntity,
	broker.ErrorNotFound:        http.StatusNotFound,
	broker.ErrorConflict:        http.StatusConflict,
	broker.ErrorTooLarge:        http.StatusRequestEntityTooLarge,
	broker.ErrorQuota:           http.StatusTooManyRequests,
	broker.ErrorUnavailable:     http.StatusServiceUnavailable,
	broker.ErrorOutcomeUnknown:  http.StatusGatewayTimeout,
	broker.ErrorUnauthenticated: http.StatusUnauthorized,
	broker.ErrorForbidden:       http.StatusForbidden,
	broker.ErrorCanceled:        statusClientGone,
	broker.ErrorInternal:        http.StatusInternalServerError,
}

func statusOf(err error) int {
	limit, _ := errors.AsType[caller.OwnLimit](err)
	switch {
	case limit.IsFinal:
		return http.StatusUnprocessableEntity
	case errors.Is(err, broker.ErrIdempotencyKeyReused):
		return http.StatusUnprocessableEntity // as the IETF draft on Idempotency-Key has it
	case errors.Is(err, broker.ErrCallFailed):
		return http.StatusBadGateway
	}
	return statusOfKind[broker.KindOf(err)]
}

// problem converts err for this caller, and sets the response headers that go with it.
func (c *call) problem(err error) *problem {
	if cause := context.Cause(c.ctx); errors.Is(cause, broker.ErrUnauthenticated) || cause == admin.ErrTokenNarrowed {
		err = cause // the token was revoked or narrowed while the request waited
	}
	p, ok := errors.AsType[*problem](err)
	if !ok {
		p = c.describe(err)
	}
	c.reportRejection(p, err)
	switch p.Status {
	case http.StatusUnauthorized:
		if c.route.scope != scopeSignature {
			c.Header().Set("WWW-Authenticate", `Bearer realm="parley"`)
		}
	case http.StatusServiceUnavailable:
		c.Header().Set("Retry-After", "1")
	case http.StatusTooManyRequests:
		c.Header().Set("Retry-After", "5")
	}
	return p
}

func (c *call) isTrusted() bool { return c.principal.Role != "" && c.principal.Unscoped() }

// describe converts an error of a use case. Hints can name other entities, and failures of the store name its address, so only unscoped
// tokens see those.
func (c *call) describe(err error) *problem {
	e, status := convert.Error(err), statusOf(err)
	if status == statusClientGone && c.r.Context().Err() == nil {
		status = http.StatusGatewayTimeout // a deadline of the use case, not the client
	}
	detail, hint := broker.Explain(err)
	if status == http.StatusInternalServerError {
		c.h.options.Logger.Error("an API request failed", slog.String("operation", c.route.id), slog.Any("error", err))
	}
	if !c.isTrusted() {
		// The use cases of the role deploy suggest only its own plugins.
		isDeployersMistake := c.principal.Role == api.RoleDeploy && status < http.StatusInternalServerError && status != http.StatusTooManyRequests
		if !isDeployersMistake {
			hint = ""
		}
		switch {
		case status == http.StatusInternalServerError:
			detail = "the request failed; the host's log has the reason"
		case errors.Is(err, broker.ErrUnreachable), errors.Is(err, broker.ErrRights):
			detail = "the broker is unavailable; retry later"
			if tokenUnchecked := c.secret != "" && c.principal.Role == ""; tokenUnchecked {
				detail += ": every call needs the Redis server that has the namespace's tokens and definitions"
			}
		case errors.Is(err, broker.ErrUnknownStored):
			detail = "it is unknown whether the message was stored"
		case errors.Is(err, broker.ErrQuota) && !errors.As(err, new(caller.OwnLimit)):
			detail = "nothing was stored, because the queue, a subscription or the broker is full"
		}
	}
	p := newProblem(status, e.Code, detail)
	p.Number, p.Hint = e.Number, hint
	return p
}

// fail writes err as the response.
func (c *call) fail(err error) {
	p := c.problem(err)
	if c.shouldReconnect(p) {
		c.askToReconnect(p)
		return
	}
	p.write(c)
}

func (p *problem) write(w http.ResponseWriter) {
	text, _ := json.Marshal(p) // it has only strings and numbers
	text = append(text, '\n')
	w.Header().Set("Content-Type", problemMediaType)
	w.Header().Set("Content-Length", strconv.Itoa(len(text))) // so that the answer is complete once it is flushed
	w.WriteHeader(p.Status)
	_, _ = w.Write(text)
}

// ownErrors gives huma's validation errors the form of all others. Replacing huma.NewError instead would affect every user of huma in the process.
func ownErrors(_ huma.Context, _ string, v any) (any, error) {
	model, ok := v.(*huma.ErrorModel)
	if !ok {
		return v, nil
	}
	var faults []string
	for _, e := range model.Errors[:min(len(model.Errors), 10)] {
		if e != nil {
			faults = append(faults, strings.TrimPrefix(e.Location+": "+e.Message, ": "))
		}
	}
	if len(faults) == 0 {
		faults = []string{model.Detail}
	}
	return newProblem(model.Status, broker.ErrInvalid.Reason, strings.Join(faults, "; ")), nil
}
