package console

import (
	"cmp"
	"errors"
	"slices"

	"parley/admin"
	"parley/api"
	"parley/broker"
)

// rolesOf returns a principal for each of the user's roles, from the strongest. Each covers the entities of those before it.
func rolesOf(user api.Principal) []api.Principal {
	all := []api.Principal{user}
	for _, role := range []api.Role{api.RoleOperate, api.RoleRead} {
		if scopes, has := user.WeakerRoles[string(role)]; has {
			all = append(all, api.Principal{Name: user.Name, Role: role, Scopes: scopes})
		}
	}
	return all
}

func (v *visit) actAs(user api.Principal) {
	v.user, v.ctx = &user, admin.WithPrincipal(v.ctx, user)
}

// serveInRole shows a page in the role that sees most. It makes a change in the strongest role that may: use cases authorize before they
// act, so a role that is denied has done nothing.
func (v *visit) serveInRole(rt route) (err error) {
	if rt.access == public {
		return rt.serve(v)
	}
	if rt.access == reader {
		v.actAs(v.roles[len(v.roles)-1])
		return rt.serve(v)
	}
	for _, role := range v.roles {
		if !role.Role.Allows(rt.access) {
			break
		}
		v.actAs(role)
		err = rt.serve(v)
		if mayBeOutOfScope := errors.Is(err, broker.ErrForbidden) || broker.KindOf(err) == broker.ErrorNotFound; !mayBeOutOfScope {
			break
		}
	}
	return err
}

// offers reports whether the page should have the controls that need the permission. A page about no single entity has them for all rows.
func (v *visit) offers(need api.Permission) bool {
	subject := cmp.Or(v.Param("queue"), v.Param("path"), v.Param("name"))
	return slices.ContainsFunc(v.roles, func(p api.Principal) bool {
		return p.Role.Allows(need) && (len(v.roles) == 1 || subject == "" || p.InScope(subject))
	})
}
