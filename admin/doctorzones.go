package admin

import (
	"maps"
	"slices"

	"parley/api"
	"parley/internal/config/hostsettings"
	"parley/internal/model/cronspec"
)

// zoneFinding names the time zone rules of this process, and the hosts that have others. Both plan the runs of schedules and timers.
func zoneFinding(hosts []hostsettings.Report) api.Finding {
	own := cronspec.Rules()
	f := api.Finding{Check: "time zones", Level: api.LevelOK, Value: "rules " + own}
	hostsWith := map[string][]string{}
	for _, h := range hosts {
		if h.ZoneRules != "" && h.ZoneRules != own {
			hostsWith[h.ZoneRules] = append(hostsWith[h.ZoneRules], h.Host)
		}
	}
	for _, rules := range slices.Sorted(maps.Keys(hostsWith)) {
		f.Level, f.Value = api.LevelWarning, f.Value+"; "+rules+" on "+someOf(hostsWith[rules])
		f.Advice = "in a zone whose rules have changed, a run can be an hour off: update the package tzdata or the image, and restart the hosts"
	}
	return f
}
