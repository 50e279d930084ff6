package admin

import (
	"slices"
	"testing"

	"parley/api"
	"parley/internal/testkit/redistest"
)

func TestARedisWithOnlySnapshotsIsAnIncident(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	a := connect(t, s.URL(), "shop")
	for _, step := range []struct {
		key, value string
		isIncident bool
	}{{"save", "", false}, {"save", "3600 1", true}, {"appendonly", "yes", false}} {
		must(t, s.Client(t).ConfigSet(t.Context(), step.key, step.value).Err())
		incidents, err := a.NamespaceIncidents(t.Context())
		must(t, err)
		if slices.ContainsFunc(incidents, func(i api.Incident) bool { return i.Runbook == runbookSnapshots }) != step.isIncident {
			t.Errorf("with %s %q, the incidents are %+v", step.key, step.value, incidents)
		}
	}
}
