package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"time"

	"parley/broker"
	"parley/internal/system/sleep"
)

// This file explains the calls that got no answer from their use case.

// disconnected is an error after which a stream is worth reconnecting.
type disconnected struct{ error }

func (d disconnected) Unwrap() error { return d.error }

func (c *connection) unreachable(err error) error {
	remedy := "check the URL, and that the host has host.api.listen"
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	if _, isUnknownCA := errors.AsType[x509.UnknownAuthorityError](err); isUnknownCA {
		remedy = "for a private CA, give its certificate with --remote-ca"
	} else if isPlain || errors.Is(err, http.ErrSchemeMismatch) {
		remedy = "it does not speak TLS, so the URL should begin with http://"
	}
	return disconnected{broker.ErrUnreachable.With("%s cannot be reached: %v; %s", c.URL, err, remedy)}
}

// cutShort is for a request whose end was never sent. A host acts only on a whole one.
func (c *connection) cutShort(err error) error {
	return disconnected{broker.ErrUnreachable.With("the upload to %s broke off, so nothing was changed: %v; try again, or check the size limit of any proxy", c.URL, err)}
}

// lost is for a request that may have arrived.
func (c *connection) lost(o *Operation, err error) error {
	if !o.Changes {
		return disconnected{broker.ErrUnreachable.With("the answer of %s was lost: %v; try again", c.URL, err)}
	}
	unknown := *broker.ErrUnknownStored
	unknown.Text = fmt.Sprintf("the answer of %s was lost: %v; it is unknown whether the change was made, so check before you repeat it", c.URL, err)
	return &unknown
}

// rejection explains an answer that has no frames.
func (c *connection) rejection(o *Operation, r *http.Response) error {
	var problem struct{ Code, Detail string }
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if mediaType == "application/problem+json" && json.NewDecoder(io.LimitReader(r.Body, 1<<20)).Decode(&problem) == nil && problem.Code != "" {
		return c.rejectionByHost(r.StatusCode, problem.Code, problem.Detail)
	}
	got := fmt.Sprintf("%d %s, as %s", r.StatusCode, http.StatusText(r.StatusCode), cmp.Or(mediaType, "no media type"))
	switch location, _ := r.Location(); {
	case location != nil && r.StatusCode/100 == 3:
		location.User, location.RawQuery, location.Fragment = nil, "", ""
		return broker.ErrUnreachable.With("%s redirects to %s, and the token is sent nowhere else; use the API's own URL", c.URL, location)
	case r.StatusCode == http.StatusRequestEntityTooLarge:
		return fmt.Errorf("a proxy at %s rejects the request as too large, so nothing was done; raise its limit, such as nginx's client_max_body_size", c.URL)
	case r.StatusCode >= http.StatusInternalServerError:
		return c.lost(o, fmt.Errorf("a proxy answered %s, in place of a Parley host", got))
	}
	return broker.ErrUnreachable.With("%s answered %s, and not as a Parley host does; check the URL with its path prefix, and the rules of any proxy", c.URL, got)
}

func (c *connection) rejectionByHost(status int, code, detail string) error {
	switch {
	case code == "RouteNotFound":
		return broker.ErrUnreachable.With("%s does not serve this command: its host is older than this command line, or the URL has a wrong path; "+
			"upgrade the host, or use --redis", c.URL)
	case status == http.StatusUnauthorized:
		return broker.ErrUnauthenticated.With("%s", detail)
	case status == http.StatusForbidden:
		return broker.ErrForbidden.With("%s", detail)
	case code == broker.ErrInvalid.Reason:
		return broker.ErrInvalid.With("%s", detail)
	case status == http.StatusServiceUnavailable:
		return disconnected{broker.ErrUnreachable.With("%s: %s", c.URL, detail)}
	}
	return &broker.Error{Reason: code, Exit: broker.ExitFailed, Text: detail}
}

// Reconnecting calls stream again while it loses its connection to a host, until ctx ends. stream must resume where it was.
func Reconnecting(ctx context.Context, warn func(text string, args ...any), stream func() error) error {
	for warned := ""; ; {
		err := stream()
		if _, isLost := errors.AsType[disconnected](err); !isLost {
			return err
		}
		if err.Error() != warned {
			warned = err.Error()
			warn("reconnecting: " + warned)
		}
		if !sleep.For(ctx, time.Second) {
			return ctx.Err()
		}
	}
}
