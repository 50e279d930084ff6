package convert

import (
	"cmp"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/cronspec"
)

// Definition converts d.
func Definition(d broker.Definition) api.Definition {
	j := api.Definition{}
	if d.Ref().Kind != broker.KindNotification {
		j["name"] = d.Ref().Name
	}
	switch d := d.(type) {
	case broker.Contract:
		j["message_types"] = d.Messages
	case broker.Service:
		j["queue"], j["contracts"] = d.Queue, append([]string{}, d.Contracts...)
	case broker.PriorityRule:
		j["contract"], j["local_service"], j["remote_service"], j["priority"] = d.Contract, d.Local, d.Remote, d.Level
	case broker.MessageType:
		j["validation"], j["schemas"] = d.Validation, len(d.Schemas)
	default:
		for _, s := range d.Words() {
			j[strings.ToLower(s.Key)] = s.Value
		}
	}
	return j
}

// Schedule converts s.
func Schedule(s *broker.ScheduleInfo) api.Schedule {
	runs := All(s.Runs, func(at *time.Time) api.Time { return api.Time(*at) })
	var m api.Message
	addProperties(&m, &broker.Message{Properties: s.Properties, PropertyTypes: s.PropertyTypes})
	return api.Schedule{
		Name: s.Name, Cron: s.Cron, Zone: s.Zone, To: s.To, Type: s.Type, Queue: s.Queue, Paused: s.Paused,
		LastRun: api.Time(s.Last), NextRun: api.Time(s.Next), Runs: runs, Body: s.Body,
		Overlap: cmp.Or(s.Overlap, broker.OverlapAllow), SkippedRuns: s.Skipped, MissedRuns: s.Missed, Warning: cronspec.Warning(s.Cron),
		Runtime: s.Runtime, Properties: m.Properties, PropertyTypes: m.PropertyTypes, Info: s,
	}
}

// Token converts t. now is the broker's clock.
func Token(t *model.AccessToken, now time.Time) api.Token {
	holder := api.Principal{Name: t.Name, Role: api.Role(t.Role), Scopes: append([]string{}, t.Scopes...), WeakerRoles: t.WeakerRoles, Plugins: t.Plugins}
	j := api.Token{Principal: holder, CreatedTime: api.Time(t.CreatedAt), CreatedBy: t.CreatedBy, ExpiresAt: api.Time(t.ExpiresAt), Status: "active"}
	for _, earlier := range t.Earlier {
		if earlier.ExpiresAt.After(now) && earlier.ExpiresAt.After(j.OldSecretExpiresAt.Time()) {
			j.OldSecretExpiresAt = api.Time(earlier.ExpiresAt)
		}
	}
	if t.Expired(now) {
		j.Status = "expired"
	}
	return j
}
