package api

import (
	"slices"
	"strings"
	"time"

	"parley/broker"
)

// Role is the set of permissions that an access token allows.
type Role string

// The roles.
const (
	RoleSend    Role = "send"    // enqueues
	RoleListen  Role = "listen"  // receives, settles and peeks
	RoleRead    Role = "read"    // views everything and changes nothing
	RoleOperate Role = "operate" // reads; signals, retries, reruns and cancels jobs, which deletes their dead letters; resubmits dead letters; repairs and pauses queues
	RoleDeploy  Role = "deploy"  // deploys, promotes and rolls back plugins, and sees their versions but no messages
	RoleManage  Role = "manage"  // does everything
)

// Roles returns all roles.
func Roles() []Role {
	return []Role{RoleSend, RoleListen, RoleRead, RoleOperate, RoleDeploy, RoleManage}
}

// Permission is what a class of requests needs.
type Permission string

// The permissions.
const (
	PermissionSend    Permission = "send"    // enqueue, and drive a dialog
	PermissionListen  Permission = "listen"  // receive, settle and renew
	PermissionPeek    Permission = "peek"    // read a queue's messages without locking them
	PermissionRead    Permission = "read"    // any other view
	PermissionOperate Permission = "operate" // signal, retry, rerun or cancel a job, resubmit a dead letter, repair or pause a queue, or pause or run a schedule
	PermissionDeploy  Permission = "deploy"  // deploy, promote or roll back a plugin; see Principal.CheckDeploy
	PermissionManage  Permission = "manage"  // any other change
)

// Allows reports whether the role includes the permission. An unknown role includes none.
func (r Role) Allows(need Permission) bool {
	switch r {
	case RoleSend:
		return need == PermissionSend
	case RoleListen:
		return need == PermissionListen || need == PermissionPeek
	case RoleRead:
		return need == PermissionRead || need == PermissionPeek
	case RoleOperate:
		return need == PermissionOperate || RoleRead.Allows(need)
	case RoleDeploy:
		return need == PermissionDeploy
	}
	return r == RoleManage
}

// Principal is an authenticated caller. The zero value may do nothing.
type Principal struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Scopes are names of queues, topics or subscriptions, in which * matches any characters. An empty list, like nil, means the whole namespace.
	Scopes []string `json:"entities"`
	// ID tells a token from earlier ones with its name. A principal with the role send needs one to own jobs.
	ID string `json:"-"`
	// WeakerRoles has the scopes of the roles that a person holds on more entities than Role. Only the console reads it.
	WeakerRoles map[string][]string `json:"weaker_roles,omitempty"`
	// Plugins are the names, with * as in Scopes, to which the role deploy is limited. None means all plugins.
	Plugins []string `json:"plugins,omitempty"`
}

// UserPrefix begins the name of a person who has logged in by single sign-on. No access token has such a name.
const UserPrefix = "user:"

// Actor is the name under which the principal's changes are recorded; see broker.WithActor.
func (p Principal) Actor() string {
	if strings.HasPrefix(p.Name, UserPrefix) {
		return p.Name
	}
	return "token:" + p.Name
}

// Unscoped reports whether the principal covers all entities. The role deploy covers none.
func (p Principal) Unscoped() bool { return len(p.Scopes) == 0 && p.Role != RoleDeploy }

// InScope reports whether the scopes cover path, whatever the role. A dead-letter queue is covered with its entity, and a subscription with
// its topic. The path "" stands for the namespace itself, which only an unscoped principal covers.
func (p Principal) InScope(path string) bool {
	if p.Unscoped() {
		return true
	}
	entity := broker.ParsePath(path).Entity
	return entity != "" && slices.ContainsFunc(p.Scopes, func(scope string) bool { return covers(scope, entity) })
}

// MatchesQueue reports whether a pattern such as tenant-* selects a queue, as it would in a scope. "" selects all.
func MatchesQueue(pattern, queue string) bool { return pattern == "" || covers(pattern, queue) }

// covers matches a subscription's two names separately, so that the scope *-dev does not cover a subscription x-dev of any topic.
func covers(scope, entity string) bool {
	topic, subscription, isSubscription := broker.SplitSubscription(entity)
	if topicScope, subscriptionScope, ok := broker.SplitSubscription(scope); ok {
		return isSubscription && matches(topicScope, topic) && matches(subscriptionScope, subscription)
	}
	if isSubscription {
		return matches(scope, topic)
	}
	return matches(scope, entity)
}

// matches reports whether name matches pattern, in which * stands for any characters, slashes included.
func matches(pattern, name string) bool {
	first, rest, wild := strings.Cut(pattern, "*")
	name, ok := strings.CutPrefix(name, first)
	if !ok || !wild {
		return ok && name == ""
	}
	for {
		part, more, wild := strings.Cut(rest, "*")
		if !wild {
			return strings.HasSuffix(name, part)
		}
		if _, name, ok = strings.Cut(name, part); !ok {
			return false
		}
		rest = more
	}
}

// Can reports whether the principal has the permission on path; "" stands for the whole namespace.
// It does not follow forwards: for requests that put messages somewhere, see admin.Admin.AuthorizeEnqueue.
func (p Principal) Can(need Permission, path string) bool {
	return p.Role.Allows(need) && p.InScope(path)
}

// Check is Can with an error, broker.ErrForbidden, that says what is missing.
func (p Principal) Check(need Permission, path string) error {
	switch err := p.CheckRole(need); {
	case err != nil:
		return err
	case p.InScope(path):
		return nil
	case path == "":
		return broker.ErrForbidden.With("token %q is limited to %s, and this request needs an unscoped token", p.Name, strings.Join(p.Scopes, ", "))
	}
	return broker.ErrForbidden.With("token %q is limited to %s, which does not cover %q", p.Name, strings.Join(p.Scopes, ", "), path)
}

// CheckDeploy returns broker.ErrForbidden unless the principal may change which versions of the plugin run.
func (p Principal) CheckDeploy(plugin string) error {
	if p.Role != RoleDeploy {
		return p.Check(PermissionDeploy, "")
	}
	if len(p.Plugins) == 0 || slices.ContainsFunc(p.Plugins, func(pattern string) bool { return matches(pattern, plugin) }) {
		return nil
	}
	return broker.ErrForbidden.With("token %q may deploy only %s, not %q; use a token that includes that plugin", p.Name, strings.Join(p.Plugins, ", "), plugin)
}

// CheckRole returns broker.ErrForbidden unless the principal's role includes the permission. It suits lists, which InScope then filters.
func (p Principal) CheckRole(need Permission) error {
	if p.Role.Allows(need) {
		return nil
	}
	var roles []string
	for _, r := range Roles() {
		if r.Allows(need) {
			roles = append(roles, string(r))
		}
	}
	return broker.ErrForbidden.With("token %q has the role %s, and this request needs %s", p.Name, p.Role, strings.Join(roles, " or "))
}

// CreateTokenRequest describes a new access token.
type CreateTokenRequest struct {
	Name   string
	Role   Role
	Scopes []string      // see Principal.Scopes. An empty list, like nil, grants the whole namespace
	TTL    time.Duration // 0: it never expires

	Plugins []string // see Principal.Plugins. An empty list, like nil, grants every plugin
}

// RotateTokenRequest gives a token a new secret.
type RotateTokenRequest struct {
	Name    string
	Overlap time.Duration  // how much longer its earlier secrets work, unless they expire sooner; 0 ends them now
	TTL     *time.Duration // of the new secret. nil: as long as the last one had; 0: it never expires
}

// RevokedToken is the result of a revocation.
type RevokedToken struct {
	DefinitionRemoved
	// UnfinishedJobs were started with the token, if its role was send. They go on, but no other token of that role can see, signal or cancel them.
	UnfinishedJobs int64  `json:"unfinished_jobs"`
	Incomplete     string `json:"incomplete,omitempty"` // why there may be more
}

// Token is an access token without its secret.
type Token struct {
	Principal
	CreatedTime Time   `json:"created_time"`
	CreatedBy   string `json:"client"`
	ExpiresAt   Time   `json:"expires_at"` // null: never
	Status      string `json:"status"`     // active or expired

	LastUsedTime          Time `json:"last_used_time"`                     // of any of its secrets, up to a minute early; null: none is recorded
	OldSecretExpiresAt    Time `json:"old_secret_expires_at,omitzero"`     // during the overlap of a rotation
	OldSecretLastUsedTime Time `json:"old_secret_last_used_time,omitzero"` // shows whether a caller still lacks the new one
}

// CreatedToken is a new access token. Its secret cannot be shown again.
type CreatedToken struct {
	Secret string `json:"token"`
	Token
}
