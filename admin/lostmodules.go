package admin

import (
	"context"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// auditModules adds the lost modules of some templates' plugins to a report, or those of all plugins. A repair drops those that only a
// rollback would load.
func (a *Admin) auditModules(ctx context.Context, rep *broker.AuditReport, queues []string, repair bool) error {
	references, err := a.broker.ModuleReferences(ctx)
	if err != nil {
		return err
	}
	for _, r := range references {
		if !r.IsLost || len(queues) > 0 && !(r.IsOfTemplate && slices.Contains(queues, r.Plugin)) {
			continue
		}
		d := broker.Difference{Queue: r.Plugin, Rule: "each version of a plugin has its module", Want: "module " + model.ShortDigest(r.Digest), Got: "lost: deploy it again"}
		isDropped := false
		if !r.IsNeeded {
			d.Got = "lost, and only a rollback would load it"
		}
		if repair && !r.IsNeeded {
			if isDropped, err = a.dropVersion(ctx, r.Plugin, r.Digest); err != nil {
				return err
			}
		}
		if isDropped {
			rep.Repaired = append(rep.Repaired, d)
		} else {
			rep.Differences = append(rep.Differences, d)
		}
	}
	return nil
}

// dropVersion takes a version out of a plugin's history, unless it gets work by now.
func (a *Admin) dropVersion(ctx context.Context, plugin, digest string) (isDropped bool, err error) {
	was, err := a.broker.Deployment(ctx, plugin)
	i := slices.IndexFunc(was.History, func(v model.DeployedVersion) bool { return v.Digest == digest })
	if err != nil || i < 0 || digest == was.Digest || digest == was.OnTrial() {
		return false, err
	}
	to := was
	to.History = withoutVersion(slices.Clone(was.History), i)
	_, err = a.broker.ChangeDeployment(ctx, was, to)
	return err == nil, err
}

func moduleFindings(references []model.ModuleReference) []api.Finding {
	losses := model.DescribeLostModules(references)
	if losses == "" {
		return nil
	}
	return []api.Finding{{Check: "modules", Level: api.LevelError, Value: losses, Advice: model.LostModuleRemedy}}
}
