package admin

import (
	"context"
	"errors"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// The Authorize methods extend api.Principal.Check to the entities that a request reaches indirectly. They return broker.ErrForbidden, whose
// text never names an entity outside the principal's scope that the request did not name itself.

// routes says where messages go without a handler sending them.
type routes struct {
	forwards     map[string][]string // entity → forward_to, or for a topic its subscriptions
	deadForwards map[string]string   // entity → forward_dead_letters_to
	services     map[string]string   // service → its queue
}

func (a *Admin) readRoutes(ctx context.Context, _ routes) (routes, error) {
	defs, err := a.broker.Defined(ctx)
	r := routes{map[string][]string{}, map[string]string{}, map[string]string{}}
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if q.ForwardTo != "" {
			r.forwards[q.Name] = append(r.forwards[q.Name], q.ForwardTo)
		}
		if q.ForwardDeadTo != "" {
			r.deadForwards[q.Name] = q.ForwardDeadTo
		}
		if topic, _, ok := broker.SplitSubscription(q.Name); ok && q.ForwardTo != "" {
			r.forwards[topic] = append(r.forwards[topic], q.Name)
		}
	}
	for _, s := range defs.Services {
		r.services[s.Name] = s.Queue
	}
	return r, err
}

// staysInScope reports whether p's scope covers entity and everything that it forwards to.
func (r *routes) staysInScope(p api.Principal, entity string, seen map[string]bool) bool {
	if seen[entity] {
		return true
	}
	seen[entity] = true
	for _, next := range r.forwards[entity] {
		if !r.staysInScope(p, next, seen) {
			return false
		}
	}
	return p.InScope(entity)
}

// checkRoutes checks the permission on path, and then, for a scoped principal, that allowed accepts the namespace's routes.
func (a *Admin) checkRoutes(ctx context.Context, p api.Principal, permission api.Permission, path, otherwise string, allowed func(*routes) bool) error {
	if err := p.Check(permission, path); err != nil || p.Unscoped() {
		return err
	}
	r, err := a.routes.get(ctx, time.Now().Add(-accessMaxAge), a.readRoutes)
	if err != nil || allowed(&r.value) {
		return err
	}
	return broker.ErrForbidden.With("%q %s an entity outside the scope of token %q", path, otherwise, p.Name)
}

// AuthorizeEnqueue checks a request that puts messages into the queue or topic of path, such as a send or an edit. The scope must also cover
// everything that it forwards to.
func (a *Admin) AuthorizeEnqueue(ctx context.Context, p api.Principal, permission api.Permission, path string) error {
	return a.checkRoutes(ctx, p, permission, path, "forwards to", func(r *routes) bool {
		return r.staysInScope(p, broker.ParsePath(path).Entity, map[string]bool{})
	})
}

// AuthorizeDeadLetter checks a request that dead-letters messages of path. The scope must also cover where its dead letters are forwarded.
func (a *Admin) AuthorizeDeadLetter(ctx context.Context, p api.Principal, permission api.Permission, path string) error {
	return a.checkRoutes(ctx, p, permission, path, "forwards its dead letters to", func(r *routes) bool {
		target := r.deadForwards[broker.ParsePath(path).Entity]
		return target == "" || r.staysInScope(p, target, map[string]bool{})
	})
}

// AuthorizeResubmit checks a resubmit of the given dead letters of path, or of any of them if none is given. A transfer dead letter goes to
// the queue that rejected it, which the scope must cover, so only an unscoped principal may resubmit those in bulk.
func (a *Admin) AuthorizeResubmit(ctx context.Context, p api.Principal, path string, sequenceNumbers ...int64) error {
	if broker.ParsePath(path).Sub != broker.SubTransfer || p.Unscoped() {
		return a.AuthorizeEnqueue(ctx, p, api.PermissionOperate, path)
	}
	if err := p.Check(api.PermissionOperate, path); err != nil {
		return err
	}
	if len(sequenceNumbers) == 0 {
		return broker.ErrForbidden.With("transfer dead letters go to other queues: resubmit them by sequence number, or with an unscoped token")
	}
	for _, n := range sequenceNumbers {
		letters, err := a.broker.List(ctx, path, n, 1)
		if err != nil {
			return err
		}
		if len(letters) == 0 || letters[0].SequenceNumber != n {
			return broker.ErrUnknownMessage.With("%s has no message %d", path, n)
		}
		target := letters[0].Dead.Target
		err = a.checkRoutes(ctx, p, api.PermissionOperate, path, "has a dead letter for", func(r *routes) bool { return r.staysInScope(p, target, map[string]bool{}) })
		if err != nil {
			return err
		}
	}
	return nil
}

// AuthorizeEdit checks an edit of a waiting message or a dead letter. The scope must cover where the copy goes, and where a waiting original
// goes as a dead letter.
func (a *Admin) AuthorizeEdit(ctx context.Context, p api.Principal, path string, sequenceNumber int64) error {
	if err := p.CheckRole(api.PermissionManage); err != nil {
		return err
	}
	if err := a.AuthorizeResubmit(ctx, p, path, sequenceNumber); err != nil || convert.IsDeadLetterPath(path) {
		return err
	}
	return a.AuthorizeDeadLetter(ctx, p, api.PermissionManage, path)
}

// AuthorizeSchedule checks a request on a schedule: the scope must cover its queue, and to resume it, everything that this forwards to. A
// schedule that does not exist is outside every scope.
func (a *Admin) AuthorizeSchedule(ctx context.Context, p api.Principal, permission api.Permission, name string, resume bool) error {
	if err := p.CheckRole(permission); err != nil || p.Unscoped() {
		return err
	}
	s, err := a.Schedule(WithPrincipal(ctx, api.Principal{Name: p.Name, Role: api.RoleRead, Scopes: p.Scopes}), name)
	if err != nil || !resume {
		return err
	}
	return a.AuthorizeEnqueue(ctx, p, permission, s.Queue)
}

// AuthorizeServices checks a request that involves services: the scope must cover the queue of each. A service that does not exist is outside
// every scope.
func (a *Admin) AuthorizeServices(ctx context.Context, p api.Principal, permission api.Permission, services ...string) error {
	if err := p.CheckRole(permission); err != nil || p.Unscoped() {
		return err
	}
	now := time.Now()
	for _, name := range services {
		r, err := a.routes.get(ctx, now.Add(-accessMaxAge), a.readRoutes)
		if err == nil && r.value.services[name] == "" { // it may be new
			r, err = a.routes.get(ctx, now, a.readRoutes)
		}
		if err != nil {
			return err
		}
		if !p.InScope(r.value.services[name]) {
			return broker.ErrForbidden.With("service %q has no queue in the scope of token %q", name, p.Name)
		}
	}
	return nil
}

// AuthorizeDialog checks a request on one side of a conversation. Reading needs that side's queue in scope. Anything else reaches the far
// side, so it needs the far service's queue too.
func (a *Admin) AuthorizeDialog(ctx context.Context, p api.Principal, permission api.Permission, handle string) error {
	if err := p.CheckRole(permission); err != nil || p.Unscoped() {
		return err
	}
	e, err := a.broker.Endpoint(ctx, handle)
	switch {
	case errors.Is(err, broker.ErrUnknownConversation), err == nil && !p.InScope(e.Queue):
		return foreignConversation(p, handle)
	case err != nil, permission == api.PermissionRead:
		return err
	}
	return a.AuthorizeServices(ctx, p, permission, e.FarService)
}

func foreignConversation(p api.Principal, handle string) error {
	return broker.ErrForbidden.With("no conversation in the scope of token %q has the handle %q", p.Name, handle)
}
