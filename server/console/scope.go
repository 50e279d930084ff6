package console

import (
	"slices"
	"strings"

	"parley/api"
)

// Roles returns the user's roles, each with its entities.
func (v *visit) Roles() []api.Principal { return v.roles }

// User returns nil before login.
func (v *visit) User() *api.Principal { return v.user }

// UserName returns the name of the token or person.
func (v *visit) UserName() string { return strings.TrimPrefix(v.user.Name, api.UserPrefix) }

// Unscoped reports whether the user may see the whole namespace.
func (v *visit) Unscoped() bool { return v.user.Unscoped() }

// Sees reports whether path is in the user's scope.
func (v *visit) Sees(path string) bool { return v.user.InScope(path) }

// Operates reports whether the user may act on jobs and resubmit dead letters.
func (v *visit) Operates() bool { return v.offers(api.PermissionOperate) }

// Manages reports whether the user may change what is in scope.
func (v *visit) Manages() bool { return v.offers(api.PermissionManage) }

// ManagesAll reports whether the user may change what belongs to the whole namespace, such as plugins.
func (v *visit) ManagesAll() bool { return v.user.Can(api.PermissionManage, "") }

// The checks below are for forms that must not be offered, and for changes that the console allows only to the role manage.

func (v *visit) checkSees(path string) error { return v.user.Check(api.PermissionRead, path) }

func (v *visit) checkSends(path string) error {
	return v.admin.AuthorizeEnqueue(v.ctx, *v.user, api.PermissionManage, path)
}

// snapshot returns a recent snapshot, or the error of the latest attempt to load one.
func (v *visit) snapshot() (*snapshot, error) {
	load := v.snapshots.recent()
	select {
	case <-load.done:
		return load.snapshot, load.err
	case <-v.ctx.Done():
		return nil, v.ctx.Err()
	}
}

// visibleQueues returns the queues and subscriptions in the user's scope, in a slice of its own.
func (v *visit) visibleQueues(s *snapshot) []*queueRow {
	return slices.DeleteFunc(slices.Clone(s.queues), func(q *queueRow) bool { return q.IsTopic() || !v.Sees(q.Name) })
}

// visibleHosts returns the hosts with their monitors of queues in the user's scope.
func (v *visit) visibleHosts(s *snapshot) []api.Host {
	if v.Unscoped() {
		return s.hosts
	}
	var hosts []api.Host
	for _, h := range s.hosts {
		h.Monitors = slices.DeleteFunc(slices.Clone(h.Monitors), func(m api.HostMonitor) bool { return !v.Sees(m.Name) })
		if len(h.Monitors) > 0 {
			hosts = append(hosts, h)
		}
	}
	return hosts
}
