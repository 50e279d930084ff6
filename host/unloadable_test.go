package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

// oldVersion is the store and the pinned versions of a queue whose jobs are pinned to the version "old".
type oldVersion struct {
	Store
	PinnedVersions
	repairedAt time.Time
	repair     string
}

func (v *oldVersion) has(repair string) bool {
	return v.repair == repair && time.Now().After(v.repairedAt)
}

func (v *oldVersion) HeldVersions(context.Context) ([]model.HeldVersion, error) {
	old := model.DeployedVersion{Digest: "old"}
	if v.has("upgrade") {
		return []model.HeldVersion{{Queue: "q", DeployedVersion: old}, {Queue: "other", DeployedVersion: old, Jobs: 1}}, nil
	}
	return []model.HeldVersion{{Queue: "q", DeployedVersion: old, Jobs: 1}}, nil
}

func (v *oldVersion) Load(context.Context, string) (Runner, error) {
	if v.has("grant") {
		return nil, nil
	}
	return nil, errors.New("not granted")
}

func TestAnUnloadableVersionIsReportedUntilItsRepair(t *testing.T) {
	for _, repair := range []string{"none", "upgrade", "grant"} {
		synctest.Test(t, func(t *testing.T) {
			old := &oldVersion{repair: repair, repairedAt: time.Now().Add(time.Minute)}
			a := &attempts{pinned: old, store: old, template: Invocation{Queue: "q"}}
			code := &jobCode{attempts: a, plugin: &plugin{digest: "new"}, inv: &Invocation{}}
			code.Run(t.Context(), "old", nil)
			for _, step := range []struct {
				after      time.Duration
				isReported bool
			}{{55 * time.Second, true}, {20 * time.Second, repair == "none"}, {unloadableFor, false}} {
				if time.Sleep(step.after); a.unloadable.any() != step.isReported {
					t.Errorf("with the repair %s: got the opposite of %+v", repair, step)
				}
			}
		})
	}
}
