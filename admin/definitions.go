package admin

import (
	"context"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/text/near"
)

// AllDefinitions returns every definition of the namespace, each kind sorted by name.
func (a *Admin) AllDefinitions(ctx context.Context) (broker.Definitions, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return broker.Definitions{}, err
	}
	return a.broker.Defined(ctx)
}

// Definitions returns the definitions of one kind. convert.Definition gives their JSON form.
func (a *Admin) Definitions(ctx context.Context, kind broker.EntityKind) ([]broker.Definition, error) {
	defs, err := a.AllDefinitions(ctx)
	return slices.DeleteFunc(defs.All(), func(d broker.Definition) bool { return d.Ref().Kind != kind }), err
}

// Definition returns one definition and the names of those that refer to it.
func (a *Admin) Definition(ctx context.Context, ref broker.Ref) (found broker.Definition, usedBy []string, err error) {
	defs, err := a.AllDefinitions(ctx)
	if err != nil {
		return nil, nil, err
	}
	usedBy = []string{}
	var sameKind []string
	for _, d := range defs.All() {
		if d.Ref() == ref {
			found = d
		}
		if d.Ref().Kind == ref.Kind {
			sameKind = append(sameKind, d.Ref().Name)
		}
		if slices.Contains(d.Uses(), ref) {
			usedBy = append(usedBy, d.Ref().String())
		}
	}
	if found == nil {
		return nil, nil, a.notFound(ref, sameKind)
	}
	return found, usedBy, nil
}

func (a *Admin) notFound(ref broker.Ref, known []string) error {
	return near.NotFound(broker.ErrUnknownEntity, ref, a.client.Namespace(), known)
}

// RemoveDefinition removes a definition other than a queue, unless others refer to it. Removing a service ends its conversations.
func (a *Admin) RemoveDefinition(ctx context.Context, ref broker.Ref) (api.DefinitionRemoved, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return api.DefinitionRemoved{}, err
	}
	return api.DefinitionRemoved{Kind: string(ref.Kind), Name: ref.Name, Status: "deleted"}, a.broker.Remove(ctx, ref)
}
