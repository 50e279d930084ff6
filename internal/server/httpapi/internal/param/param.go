// Package param has the request parameters that several routes share. huma only reads embedded structs whose names are exported.
package param

import (
	"errors"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/text/timestamp"
)

// Duration is a duration such as 500ms, 20s or 7d.
type Duration struct {
	Value time.Duration
	Set   bool
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) (err error) {
	d.Value, err = timestamp.ParseDuration(string(text))
	d.Set = true
	return err
}

// Rate is a number of messages per second, written as 50, 50/s or 100/m.
type Rate struct{ PerSecond float64 }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Rate) UnmarshalText(text []byte) (err error) {
	r.PerSecond, err = convert.ParseRate(string(text))
	return err
}

// Schema implements huma.SchemaProvider. Generated clients may pass a number.
func (Rate) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{AnyOf: []*huma.Schema{{Type: huma.TypeString}, {Type: huma.TypeNumber}}}
}

// Time is a timestamp, a time of day in UTC, or a duration before now.
type Time struct{ Value time.Time }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Time) UnmarshalText(text []byte) (err error) {
	if t.Value, err = timestamp.ParseTime("the time", string(text), time.Now().UTC()); err != nil {
		detail, _ := broker.Explain(err)
		return errors.New(detail)
	}
	return nil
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
	Group    string `query:"group" doc:"Only the dead letters of this group"`
	Since    Time   `query:"since" doc:"Dead-lettered at or after this time: a timestamp, or a duration before now such as 15m"`
	Until    Time   `query:"until" doc:"Dead-lettered before this time"`
	Reason   string `query:"reason" doc:"Only those with this reason"`
	Type     string `query:"message_type" doc:"Only those of this message type"`
	Version  string `query:"version" doc:"A prefix of a module's SHA-256: only those that it handled last"`
	Text     string `query:"text" doc:"Only those with this text in an id, the type, the reason, an error or a property, ignoring case. A purge or a resubmit takes only whole words; *text* also matches a part of one"`
	InBodies bool   `query:"in_bodies" doc:"Search for text in bodies too"`
}

// API converts f.
func (f *Filter) API() api.DeadLetterFilter {
	return api.DeadLetterFilter{
		Condition: api.Condition(f.Condition), Group: f.Group, Since: f.Since.Value, Until: f.Until.Value, Reason: f.Reason, Type: f.Type, Text: f.Text, InBodies: f.InBodies,
		Version: f.Version,
	}
}

// Resolve implements huma.Resolver.
func (f *Filter) Resolve(huma.Context) []error {
	if f.InBodies && f.Text == "" {
		return []error{&huma.ErrorDetail{Location: "query.in_bodies", Message: "needs the parameter text"}}
	}
	return nil
}

// Events selects events.
type Events struct {
	Queues []string `query:"queue,explode" doc:"Only events of these queues"`
	Types  []string `query:"type,explode" doc:"Only events of these types"`
	Since  Time     `query:"since" doc:"Only events from this time on: a timestamp, or a duration before now such as 15m"`
}

// Rollout is how long a change of a plugin's version waits.
type Rollout struct {
	Wait Duration `query:"wait" blank:"ok" doc:"How long to wait for the hosts to switch; default 30s, at most 5m"`
}

// Query converts e, for the events that follow the id after.
func (e *Events) Query(after string) api.EventQuery {
	return api.EventQuery{After: after, Since: e.Since.Value, Queues: e.Queues, Types: e.Types}
}

// MessageID belongs to every route with a sequence number. The guard puts it in the context.
type MessageID struct {
	ID string `query:"message_id" doc:"Fail with MessageNotFound unless the sequence number still belongs to the message with this id"`
}
