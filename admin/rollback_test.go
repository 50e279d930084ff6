package admin

import (
	"errors"
	"testing"

	"parley/broker"
)

// TestACommandActsOnTheTrialThatItSaw: the deployment may change between a command's read and its write.
func TestACommandActsOnTheTrialThatItSaw(t *testing.T) {
	running := broker.Deployment{}.Deploy(broker.DeployedVersion{Digest: "old"}).Deploy(broker.DeployedVersion{Digest: "good"})
	seen := running.Try(broker.DeployedVersion{Digest: "canary"}, 0.1)
	for name, now := range map[string]broker.Deployment{"ended": running, "aborted": seen.GiveUp(&broker.Trial{})} {
		if d, err := rollBackFrom(&seen, "")(now); err != nil || d.Digest != "good" {
			t.Errorf("rollback of a trial that was %s meanwhile: %s runs, %v", name, d.Digest, err)
		}
	}
	if d, err := promoteFrom(&seen)(seen.Try(broker.DeployedVersion{Digest: "untested"}, 0.1)); !errors.Is(err, broker.ErrDeployedMeanwhile) {
		t.Errorf("promotion of a canary that was replaced meanwhile: %s runs, %v", d.Digest, err)
	}
}
