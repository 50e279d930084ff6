package host

import (
	"context"
	"testing"
	"time"

	"parley/broker"
)

type oldKeeper struct{}

func (oldKeeper) Keep(context.Context) (broker.MaintenanceReport, error) {
	return broker.MaintenanceReport{Promoted: 7}, nil
}

type oldRunner struct {
	Runner
	kept int
}

func (r *oldRunner) Trim(keep int) { r.kept = keep }

func TestDeprecatedNamesTakeEffect(t *testing.T) {
	c := Config{Keeper: oldKeeper{}, Linger: 2 * time.Second, Sweep: time.Minute}.withDefaults()
	if rep, _ := c.Maintainer.Maintain(t.Context()); rep.Promoted != 7 || c.IdleTimeout != 2*time.Second || c.PollInterval != time.Minute {
		t.Errorf("report %+v, config %+v", rep, c)
	}
	r := &oldRunner{}
	if closeIdle(r, 1); r.kept != 1 {
		t.Error("Trim was not called")
	}
}
