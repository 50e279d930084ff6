package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
)

// gauge counts something that is limited.
type gauge struct {
	used  atomic.Int64
	limit int64

	whole  *gauge   // of a share: what it is a part of
	shares sync.Map // of a whole: by the name of a scoped token
}

// shareOf returns the gauge that limits p. A scoped token leaves a quarter to the others.
func (g *gauge) shareOf(p api.Principal) *gauge {
	if p.Unscoped() {
		return g
	}
	share, found := g.shares.Load(p.Name)
	if !found {
		share, _ = g.shares.LoadOrStore(p.Name, &gauge{limit: g.limit - g.limit/4, whole: g})
	}
	return share.(*gauge)
}

func (g *gauge) take(n int64) bool {
	if g.used.Add(n) > g.limit || g.whole != nil && !g.whole.take(n) {
		g.used.Add(-n)
		return false
	}
	return true
}

func (g *gauge) release(n int64) {
	if g.used.Add(-n); g.whole != nil {
		g.whole.release(n)
	}
}

// serve takes a request through measuring, authorization and the limits, and then passes it to next.
func (h *Handler) serve(rt *route, w http.ResponseWriter, r *http.Request, next func(*call)) {
	c := &call{ResponseWriter: w, h: h, r: r, route: rt, ctx: admin.WithPrincipal(r.Context(), api.Principal{})} // who may do nothing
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
		c.reject(err)
	}
	if !c.answerAt.IsZero() { // it holds no slot now, and net/http has buffered the response
		time.Sleep(time.Until(c.answerAt))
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
	slots = slots.shareOf(c.principal)
	if !c.isUpload() { // the largest module exceeds a share
		memory = memory.shareOf(c.principal)
	}
	if !slots.take(1) {
		if slots.whole != nil {
			return overloaded(fmt.Sprintf("this host serves at most %d such requests, and %d of one scoped token", slots.whole.limit, slots.limit))
		}
		return overloaded(fmt.Sprintf("this host is serving %d such requests, which is its limit", slots.limit))
	}
	defer slots.release(1)
	if err := c.authorize(); err != nil {
		return err
	}
	if c.param("sequence_number") != "" && c.sequenceNumber() == 0 {
		return invalid("the sequence number must be a positive integer, got %.40q", c.param("sequence_number"))
	}
	if err := c.checkParameters(); err != nil {
		return err
	}
	if seq := c.sequenceNumber(); seq > 0 {
		c.ctx = broker.WithMessageIDs(c.ctx, map[int64]string{seq: c.r.URL.Query().Get("message_id")})
	}
	decodeHeaders(c.r.Header)
	held, err := c.readBody(memory)
	defer memory.release(held)
	if err != nil {
		return err
	}
	if err := c.checkBody(); err != nil {
		return err
	}
	if err := c.awaitDecoding(); err != nil {
		return err
	}
	if c.decoded != nil {
		defer c.decoded()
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
	if scheme == "" && c.route.parameter("query", "access_token") != nil && c.r.URL.Query().Has("access_token") {
		scheme, secret = "Bearer", c.r.URL.Query().Get("access_token")
	}
	if !strings.EqualFold(scheme, "Bearer") {
		return broker.ErrUnauthenticated.With("send the header Authorization: Bearer TOKEN; an operator makes one with parley token create")
	}
	c.secret = strings.TrimSpace(secret)
	if c.principal, err = c.h.admin.Authenticate(c.ctx, c.secret); err == nil {
		c.ctx = broker.WithActor(admin.WithPrincipal(c.ctx, c.principal), c.principal.Actor())
	}
	return err
}

// authorize applies the route's rule before the body is read. The use cases check again.
func (c *call) authorize() error {
	p, need := c.principal, c.route.need
	if c.route.orOwner && p.JobOwner() != "" {
		need = api.PermissionSend
	} else if c.route.orOperator && p.Role == api.RoleOperate {
		need = api.PermissionOperate
	}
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
		return c.h.admin.AuthorizeDialog(c.ctx, p, need, c.handle())
	case scopePlugin:
		if p.Role != api.RoleDeploy {
			return p.Check(need, "")
		}
		if plugin := c.param("plugin"); plugin != "" {
			return p.CheckDeploy(plugin)
		}
		return nil // the use case filters the list
	}
	return p.Check(need, "") // also for a route that forgot its scope
}

func overloaded(detail string) error {
	return newProblem(http.StatusServiceUnavailable, "Overloaded", detail+"; nothing was done, so retry later or on another host")
}
