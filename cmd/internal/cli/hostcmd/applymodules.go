package hostcmd

import (
	"context"
	"errors"
	"slices"
	"strings"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/server/remote"
	"parley/internal/text/english"
)

// checkStoredModules covers what a host loads only later: the plugins of templates, and the versions of workflows and rollbacks.
func checkStoredModules(ctx context.Context, cases *remote.UseCases, f *config.File) error {
	references, err := cases.ModuleReferences(ctx)
	if err != nil {
		return err
	}
	if losses := model.DescribeLostModules(references); losses != "" {
		return cmdutil.Usagef("%s: %s", losses, model.LostModuleRemedy)
	}
	if !f.Host.RequireSignature {
		return nil
	}
	var untrusted []string
	for _, r := range references {
		matches := func(t config.PluginTemplate) bool { return broker.PluginTemplate{Name: t.Name}.Matches(r.Plugin) }
		if !r.IsOfTemplate || !r.IsNeeded || !slices.ContainsFunc(f.PluginTemplates, matches) {
			continue
		}
		switch isTrusted, err := hasTrustedSignature(ctx, cases, f, r); {
		case err != nil:
			return err
		case !isTrusted:
			untrusted = append(untrusted, r.Plugin+" "+model.ShortDigest(r.Digest))
		}
	}
	if len(untrusted) == 0 {
		return nil
	}
	return cmdutil.Usagef("no key of trusted_keys has signed %s of templates' plugins (%s), so their messages would wait; sign each module with parley plugin sign, and deploy it again with --file",
		english.Plural(len(untrusted), "version"), strings.Join(untrusted, ", "))
}

func hasTrustedSignature(ctx context.Context, cases *remote.UseCases, f *config.File, r model.ModuleReference) (bool, error) {
	if len(r.Signatures) == 0 {
		return false, nil
	}
	code, err := cases.Module(ctx, r.Digest)
	if err != nil {
		return false, err
	}
	err = deploy.VerifySignatures(f, r.Plugin, &deploy.Module{Code: code, Signatures: r.Signatures})
	if errors.Is(err, broker.ErrUntrusted) {
		return false, nil
	}
	return err == nil, err
}
