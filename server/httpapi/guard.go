package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
)

// gauge counts something that is limited.
type gauge struct {
	used  atomic.Int64
	limit int64
}

func (g *gauge) take(n int64) bool {
	if g.used.Add(n) > g.limit {
		g.release(n)
		return false
	}
	return true
}

func (g *gauge) release(n int64) { g.used.Add(-n) }

// serve takes a request through measuring, authorization and the limits, and then passes it to next.
func (h *Handler) serve(rt *route, w http.ResponseWriter, r *http.Request, next func(*call)) {
	c := &call{ResponseWriter: w, h: h, r: r, route: rt, ctx: r.Context()}
	if h.options.Observer != nil {
		end := h.options.Observer.ObserveRequest(r, rt.path)
		defer func() {
			c.WriteHeader(http.StatusInternalServerError) // only after a panic is there no status yet
			end(c.status)
		}()
	}
	header := w.Header()
	header["Cache-Control"], header["X-Content-Type-Options"] = []string{"no-store"}, []string{"nosniff"}
	if rt.scope == scopePublic {
		next(c)
	} else if err := c.guard(next); err != nil {
		c.fail(err)
	}
	if c.undelivered != nil && !c.flush() {
		c.undelivered()
	}
}

func (c *call) guard(next func(*call)) error {
	// Anybody can open a webhook delivery, so those have limits of their own and cannot crowd out token holders.
	slots, memory := &c.h.requests, &c.h.bodies
	if c.route.scope == scopeSignature {
		slots, memory = &c.h.deliveries, &c.h.deliveryBodies
	} else if err := c.authenticate(); err != nil {
		return err
	}
	if c.route.waits {
		slots = &c.h.streams
	}
	if !slots.take(1) {
		return overloaded(fmt.Sprintf("this host is serving %d such requests, which is its limit", slots.limit))
	}
	defer slots.release(1)
	if err := c.authorize(); err != nil {
		return err
	}
	if c.param("sequence_number") != "" && c.sequenceNumber() == 0 {
		return invalid("the sequence number must be a positive integer, got %.40q", c.param("sequence_number"))
	}
	held, err := c.readBody(memory)
	defer memory.release(held)
	if err != nil {
		return err
	}
	if c.route.waits {
		ctx, cancel := c.h.admin.WhileAuthenticated(c.ctx, c.secret)
		defer cancel()
		c.ctx = ctx
	}
	next(c)
	return nil
}

func (c *call) authenticate() (err error) {
	scheme, secret, _ := strings.Cut(c.r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return broker.ErrUnauthenticated.With("send the header Authorization: Bearer TOKEN; an operator makes one with parley token create")
	}
	c.secret = strings.TrimSpace(secret)
	if c.principal, err = c.h.admin.Authenticate(c.ctx, c.secret); err == nil {
		c.ctx = broker.WithActor(c.ctx, c.principal.Actor())
	}
	return err
}

func (c *call) authorize() error {
	p, need := c.principal, c.route.need
	switch c.route.scope {
	case scopeSignature, scopeToken:
		return nil
	case scopeHandler:
		return p.CheckRole(need)
	case scopeEntity:
		return p.Check(need, c.entity())
	case scopeEnqueue:
		return c.h.admin.AuthorizeEnqueue(c.ctx, p, need, c.entity())
	case scopeDeadLetter:
		return c.h.admin.AuthorizeDeadLetter(c.ctx, p, need, c.entity())
	case scopeDialog:
		return c.h.admin.AuthorizeDialog(c.ctx, p, need, c.param("handle"))
	}
	return p.Check(need, "") // also for a route that forgot its scope
}

// firstBodyBuffer bounds what a client can make the host allocate by its Content-Length alone.
const firstBodyBuffer = 32 << 10

// readBody fills c.body, and returns how much of memory it took.
func (c *call) readBody(memory *gauge) (held int64, err error) {
	length, limit := c.r.ContentLength, c.h.options.Limits.MaxBody
	if length == 0 {
		return 0, nil
	}
	if encoding := c.r.Header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return 0, newProblem(http.StatusUnsupportedMediaType, "UnsupportedEncoding", "Content-Encoding is not supported: send the body uncompressed")
	}
	if c.route.upload {
		limit = maxModuleBytes
		_ = http.NewResponseController(c.ResponseWriter).SetReadDeadline(time.Now().Add(uploadTimeout))
	}
	if length > limit {
		return 0, bodyTooLarge(limit)
	}
	if length < 0 {
		length = limit
	}
	for err == nil && int64(len(c.body)) <= limit {
		if int64(len(c.body)) == held {
			more := min(max(held, firstBodyBuffer), length+1-held) // one more byte finds the end, or an excess
			if !memory.take(more) {
				return held, overloaded("this host is receiving too many large requests")
			}
			c.body, held = slices.Grow(c.body, int(more)), held+more
		}
		var n int
		n, err = c.r.Body.Read(c.body[len(c.body):held])
		c.body = c.body[:len(c.body)+n]
	}
	switch {
	case int64(len(c.body)) > limit:
		return held, bodyTooLarge(limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return held, newProblem(http.StatusRequestTimeout, "RequestTimeout", "the body did not arrive in time; nothing was done")
	case err != io.EOF:
		return held, newProblem(http.StatusBadRequest, "IncompleteBody", "the body ended early; nothing was done")
	}
	// The deadline would end a long poll too.
	_ = http.NewResponseController(c.ResponseWriter).SetReadDeadline(time.Time{})
	return held, nil
}

func bodyTooLarge(limit int64) error {
	return newProblem(http.StatusRequestEntityTooLarge, "BodyTooLarge", fmt.Sprintf("the body is larger than %d bytes: send less, or raise host.api.max_body", limit))
}

func overloaded(detail string) error {
	return newProblem(http.StatusServiceUnavailable, "Overloaded", detail+"; nothing was done, so retry later or on another host")
}
