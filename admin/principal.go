package admin

import (
	"context"

	"parley/api"
	"parley/internal/model/caller"
)

// WithPrincipal returns a context in which every use case is limited to p's role and scopes: it returns broker.ErrForbidden, or leaves out of
// a list what p may not see. A context without a principal has full access. To record changes under p's name, also use broker.WithActor.
func WithPrincipal(ctx context.Context, p api.Principal) context.Context {
	return caller.WithPrincipal(ctx, p)
}

func principal(ctx context.Context) api.Principal { return caller.Principal(ctx) }

// wholeNamespace is the path of what belongs to no queue, such as definitions and tokens. Only an unscoped principal covers it.
const wholeNamespace = ""

func mayPeek(ctx context.Context, path string) error {
	return principal(ctx).Check(api.PermissionPeek, path)
}

func mayRead(ctx context.Context, paths ...string) error {
	p := principal(ctx)
	for _, path := range paths {
		if err := p.Check(api.PermissionRead, path); err != nil {
			return err
		}
	}
	return p.CheckRole(api.PermissionRead)
}

// mayList checks only the role. The use case must filter its result by the scope.
func mayList(ctx context.Context) error { return mayRead(ctx) }

// mayReadOrList suits a use case that takes one queue, or "" for all.
func mayReadOrList(ctx context.Context, queue string) error {
	if queue == "" {
		return mayList(ctx)
	}
	return mayRead(ctx, queue)
}

func mayManage(ctx context.Context, path string) error {
	return principal(ctx).Check(api.PermissionManage, path)
}

func mayDeploy(ctx context.Context, plugin string) error { return principal(ctx).CheckDeploy(plugin) }

// onlyDeploys reports whether the principal has the role deploy, which must see nothing that comes from messages or their handlers.
func onlyDeploys(ctx context.Context) bool { return principal(ctx).Role == api.RoleDeploy }

func mayOperate(ctx context.Context, path string) error {
	return principal(ctx).Check(api.PermissionOperate, path)
}
