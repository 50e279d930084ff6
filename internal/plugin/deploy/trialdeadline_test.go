package deploy

import (
	"testing"
	"time"

	"parley/internal/model"
	"parley/internal/plugin/rollout"
	"parley/internal/testkit/redistest"
)

func TestAStartingHostEndsAnOverdueTrial(t *testing.T) {
	for name, c := range map[string]struct {
		module  []byte
		overdue time.Duration
		waiting int64
		stays   bool
	}{
		"overdue":                           {module: handlerModule("canary"), overdue: time.Second},
		"rejected by the host":              {module: []byte("no module"), overdue: time.Second},
		"not due":                           {module: handlerModule("canary"), overdue: -time.Hour, stays: true},
		"with provisional successes":        {module: handlerModule("canary"), waiting: 1, stays: true},
		"after the watch of such successes": {module: handlerModule("canary"), overdue: rollout.ProvisionalWatch, waiting: 1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, b := t.Context(), embedded(t)
			deploy(t, b, "a")
			digest, err := b.StoreModule(ctx, c.module)
			if err != nil {
				t.Fatal(err)
			}
			was, _ := b.Deployment(ctx, "a")
			tried := was.Try(model.DeployedVersion{Digest: digest}, 0.5)
			tried.TrialDeadline = time.Now().Add(-c.overdue)
			if _, err = b.ChangeDeployment(ctx, was, tried); err == nil {
				_, _, err = b.CountTrial(ctx, "a", tried.Trial, model.TrialReport{Trial: model.Trial{Waiting: c.waiting}})
			}
			if err != nil {
				t.Fatal(err)
			}
			mgr := manage(t, b, b)
			redistest.Eventually(t, "the host to follow the deployment", func() bool {
				seen := mgr.plugins[0].deployment.Load()
				return seen.Source != "" && seen.Revision > was.Revision+1 && (c.stays || seen.GivenUp != nil)
			})
			if now, err := b.Deployment(ctx, "a"); err != nil || (now.OnTrial() == digest) != c.stays || now.TrialDeadline.IsZero() == c.stays || now.Digest != was.Digest {
				t.Errorf("got %+v, %v", now, err)
			}
		})
	}
}
