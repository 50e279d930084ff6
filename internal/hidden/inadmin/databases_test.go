package inadmin

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/runner/postgres"
)

func TestDoctorComparesTheHostsConnectionsWithTheLimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		found           postgres.Diagnosis
		hosts, toServer int
		level, says     string
	}{
		{postgres.Diagnosis{ConnectionLimit: 97, OwnLimit: -1, OtherConnections: 10}, 3, 20, api.LevelOK, "up to 60 (3 hosts with 20) of 97; other programs have 10"},
		{postgres.Diagnosis{ConnectionLimit: 97, OwnLimit: -1, OtherConnections: 30}, 3, 20, api.LevelWarning, "lower max_connections"},
		{postgres.Diagnosis{ConnectionLimit: 97, OwnLimit: -1}, 3, 40, api.LevelWarning, "up to 120"},
		{postgres.Diagnosis{ConnectionLimit: 97, OwnLimit: 30}, 2, 20, api.LevelWarning, "CONNECTION LIMIT"},
		{postgres.Diagnosis{ConnectionLimit: 97, OwnLimit: 30, Pooled: true}, 10, 20, api.LevelOK, "to a pooler"},
	} {
		if f := connectionsFinding("d", &c.found, c.hosts, c.toServer, 20); f.Level != c.level || !strings.Contains(f.Value+f.Advice, c.says) {
			t.Errorf("%+v: got %+v", c, f)
		}
	}
}
