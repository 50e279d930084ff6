package admin

import (
	"context"

	"parley/broker"
	"parley/host/config"
)

// ParseDefinitions returns the entities of a YAML or JSON document that a remote caller sent, and warnings about it. The document has the keys
// of a config file, except those that would make this process read a file or a variable. Pruning needs its name key.
func (a *Admin) ParseDefinitions(ctx context.Context, document []byte, prune bool) (defs broker.Definitions, warnings []string, err error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return broker.Definitions{}, nil, err
	}
	f, err := config.ParseEntities("request", document)
	switch {
	case err != nil:
		return defs, nil, err
	case f.Namespace != "" && f.Namespace != a.client.Namespace():
		return defs, nil, broker.ErrInvalid.With("the document is for namespace %q, and this host serves %q", f.Namespace, a.client.Namespace())
	case f.Empty():
		return defs, nil, broker.ErrInvalid.With("the document defines no entities: give it a list such as queues")
	case prune && f.Name == "":
		return defs, nil, broker.ErrInvalid.With("pruning needs the key name, which says whose earlier definitions may be removed")
	}
	defs, err = a.ResolveDefinitions(ctx, f)
	defs.Origin.Prune = prune
	return defs, f.Warnings(), err
}
