// Package param has the request parameters that several routes share. huma only reads embedded structs whose names are exported.
package param

import (
	"time"

	"parley/api"
)

// Duration is a duration such as 500ms, 20s or 7d.
type Duration struct {
	Value time.Duration
	Set   bool
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) (err error) {
	d.Value, err = api.ParseDuration(string(text))
	d.Set = true
	return err
}

// Or returns the duration, or otherwise if the request has none.
func (d Duration) Or(otherwise time.Duration) time.Duration {
	if d.Set {
		return d.Value
	}
	return otherwise
}

// Page selects one page of a list.
type Page struct {
	Cursor string `query:"cursor" doc:"next_cursor of the previous page"`
	Limit  int    `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Largest number of items"`
}

// Condition selects messages by their properties.
type Condition struct {
	Where  string   `query:"where" json:"where,omitempty" doc:"SQL filter, as in subscription rules"`
	Params []string `query:"param,explode" json:"params,omitempty" doc:"Values of the @names in where: name=text, or name:=9 for other types"`
}

// Filter selects dead letters.
type Filter struct {
	Condition
	Group string    `query:"group" json:"group,omitempty" doc:"Only the dead letters of this group"`
	Since time.Time `query:"since" json:"since,omitzero" doc:"Dead-lettered at or after this time"`
	Until time.Time `query:"until" json:"until,omitzero" doc:"Dead-lettered before this time"`
}

// API converts f.
func (f *Filter) API() api.DeadLetterFilter {
	return api.DeadLetterFilter{Condition: api.Condition(f.Condition), Group: f.Group, Since: f.Since, Until: f.Until}
}

// Events selects events.
type Events struct {
	Queues []string  `query:"queue,explode" doc:"Only events of these queues"`
	Types  []string  `query:"type,explode" doc:"Only events of these types"`
	Since  time.Time `query:"since" doc:"Only events from this time on"`
}

// Rollout is how long a change of a plugin's version waits.
type Rollout struct {
	Wait Duration `query:"wait" doc:"How long to wait for the hosts to switch; default 30s, at most 5m"`
}

// Query converts e, for the events that follow the id after.
func (e *Events) Query(after string) api.EventQuery {
	return api.EventQuery{After: after, Since: e.Since, Queues: e.Queues, Types: e.Types}
}
