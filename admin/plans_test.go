package admin_test

import (
	"errors"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

func TestAFilterNeverWidensToAPurgeOfTheQueue(t *testing.T) {
	a := withDeadLetters(t.Context(), "NoPrice")
	defer a.Client().Close()
	filter := api.DeadLetterFilter{Condition: api.Condition{Where: "cause = 'other'"}}
	if _, err := a.PlanPurge(t.Context(), api.PurgeRequest{Path: "orders", Filter: filter}); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a filter on a live queue: %v", err)
	}
	plan, err := a.PlanPurge(t.Context(), api.PurgeRequest{Path: convert.DeadLetterPath("orders"), Filter: filter})
	if err != nil {
		t.Fatal(err)
	}
	if result, err := a.Purge(t.Context(), plan); err != nil || result.Purged != 0 {
		t.Errorf("a filter without matches purged %d, %v", result.Purged, err)
	}
}

func TestADeletePlanSparesWhatCameLater(t *testing.T) {
	a := withDeadLetters(t.Context())
	defer a.Client().Close()
	for _, name := range []string{"orders", "missing"} {
		plan, err := a.PlanDeleteQueue(t.Context(), api.DeleteQueueRequest{Name: name})
		check(err)
		check(a.CreateQueue(t.Context(), name))
		_, err = a.Client().SendJSON(t.Context(), name, "late")
		check(err)
		if _, err := a.DeleteQueue(t.Context(), plan); !errors.Is(err, broker.ErrQueueInUse) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
