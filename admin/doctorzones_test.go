package admin

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/config/hostsettings"
	"parley/internal/model/cronspec"
)

func TestDoctorNamesHostsWithOtherZoneRules(t *testing.T) {
	hosts := []hostsettings.Report{{Host: "same", ZoneRules: cronspec.Rules()}, {Host: "old", ZoneRules: "1999a"}}
	if f := zoneFinding(hosts[:1]); f.Level != api.LevelOK || f.Value != "rules "+cronspec.Rules() {
		t.Errorf("with the same rules: %+v", f)
	}
	if f := zoneFinding(hosts); f.Level != api.LevelWarning || !strings.HasSuffix(f.Value, "; 1999a on old") {
		t.Errorf("with other rules: %+v", f)
	}
}
