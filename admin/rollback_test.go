package admin

import (
	"errors"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// TestACommandActsOnTheTrialThatItSaw: the deployment may change between a command's read and its write.
func TestACommandActsOnTheTrialThatItSaw(t *testing.T) {
	running := model.Deployment{}.Deploy(model.DeployedVersion{Digest: "old"}).Deploy(model.DeployedVersion{Digest: "good"})
	seen := running.Try(model.DeployedVersion{Digest: "canary"}, 0.1)
	for name, now := range map[string]model.Deployment{"ended": running, "aborted": seen.GiveUp(&model.Trial{})} {
		if d, err := rollBackFrom(&seen, "")(now); err != nil || d.Digest != "good" {
			t.Errorf("rollback of a trial that was %s meanwhile: %s runs, %v", name, d.Digest, err)
		}
	}
	if d, err := promoteFrom(&seen)(seen.Try(model.DeployedVersion{Digest: "untested"}, 0.1)); !errors.Is(err, broker.ErrDeployedMeanwhile) {
		t.Errorf("promotion of a canary that was replaced meanwhile: %s runs, %v", d.Digest, err)
	}
}
