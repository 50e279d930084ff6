package cases

import (
	"cmp"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/text/english"
)

// Effect is one effect that a handler staged, named after the ABI function that stages it. Its other keys match those
// of messages where they apply.
type Effect struct {
	Effect              string           `yaml:"effect"`
	Queue               string           `yaml:"queue,omitempty"`
	ConversationHandle  string           `yaml:"conversation_handle,omitempty"`
	ConversationGroupID string           `yaml:"conversation_group_id,omitempty"` // of dialog_move, and of dialog_begin
	Service             string           `yaml:"service,omitempty"`               // for dialog_begin: the initiating service
	FarService          string           `yaml:"far_service,omitempty"`           // for dialog_begin: the target service
	Contract            string           `yaml:"contract,omitempty"`
	Lifetime            Lifetime         `yaml:"lifetime,omitempty"`
	After               config.Duration  `yaml:"after,omitempty"` // of timer_after
	Cron                string           `yaml:"cron,omitempty"`
	TimeZone            string           `yaml:"time_zone,omitempty"`
	ErrorCode           int              `yaml:"error_code,omitempty"`  // of dialog_end_error and conversation_end
	Description         string           `yaml:"description,omitempty"` // of the error, the dead letter or the retry
	Message             *int             `yaml:"message,omitempty"`     // for message_dead_letter, message_retry and message_defer: index in the unit, from 0
	Reason              string           `yaml:"reason,omitempty"`      // of message_dead_letter
	RetryAfter          *config.Duration `yaml:"retry_after,omitempty"` // of message_retry: the pause that the handler asked for
	Epoch               int              `yaml:"epoch,omitempty"`       // of queue_enable
	Signal              string           `yaml:"signal,omitempty"`      // of job_signal: its name. message_id is the job's id
	Content             `yaml:",inline"`
	TimeToLive          config.Duration `yaml:"time_to_live,omitempty"`
	Delay               config.Duration `yaml:"delay,omitempty"`
	Priority            int             `yaml:"priority,omitempty"`
}

// Lifetime is the lifetime of a dialog: a duration, or forever.
type Lifetime time.Duration

const forever = "forever"

// UnmarshalText reads a lifetime.
func (l *Lifetime) UnmarshalText(text []byte) error {
	if string(text) == forever {
		*l = Lifetime(model.Forever)
		return nil
	}
	d, err := config.ParseDuration(string(text))
	*l = Lifetime(d)
	return err
}

// MarshalText writes a lifetime.
func (l Lifetime) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// String formats the lifetime as UnmarshalText reads it.
func (l Lifetime) String() string {
	if time.Duration(l) == model.Forever {
		return forever
	}
	return config.Duration(l).String()
}

// functions maps effects to their ABI function names. State changes are absent, since a commit shows the resulting
// state instead.
var functions = map[model.EffectKind]string{
	model.EffectSend: "dialog_send", model.EffectBegin: "dialog_begin", model.EffectEnd: "dialog_end", model.EffectSendTo: "queue_send",
	model.EffectTimer: "timer_after", model.EffectCancelTimer: "timer_cancel", model.EffectMove: "dialog_move",
	model.EffectPutState: "state_put", model.EffectDeleteState: "state_delete",
	model.EffectCommandEnd: "conversation_end", model.EffectCommandEnable: "queue_enable",
	model.EffectDeadLetter: "message_dead_letter", model.EffectDefer: "message_defer", model.EffectJobResult: "job_result",
	model.EffectSignal: "job_signal", model.EffectCancelJob: "job_cancel", model.EffectRetry: "message_retry",
}

// Names of ABI functions whose effect shares its kind with another function's.
const (
	endError  = "dialog_end_error"
	timerCron = "timer_cron"
)

// nameOf is the function that stages e.
func nameOf(e *model.Effect) string {
	switch {
	case e.Kind == model.EffectEnd && e.Code != 0:
		return endError
	case e.Kind == model.EffectTimer && e.Cron != "":
		return timerCron
	case functions[e.Kind] != "":
		return functions[e.Kind]
	}
	return fmt.Sprintf("effect %d", e.Kind)
}

// about returns the name that distinguishes e from other effects of its function: a queue, service, conversation or
// state key.
func about(e *model.Effect) string { return cmp.Or(e.Queue, e.To, e.Key, e.Conversation) }

// effectOf converts e to the case file format.
func effectOf(e *model.Effect) Effect {
	out := Effect{
		Effect: nameOf(e), Queue: e.Queue, ConversationHandle: e.Conversation, ConversationGroupID: e.Group,
		Service: e.From, FarService: e.To, Contract: e.Contract, Lifetime: Lifetime(e.Lifetime),
		After: config.Duration(e.After), Cron: e.Cron, TimeZone: e.Zone, ErrorCode: e.Code, Description: e.Text,
		Reason: e.Reason, Epoch: int(e.Epoch), TimeToLive: config.Duration(e.Message.TTL), Delay: config.Duration(e.Message.Delay),
		Priority: e.Message.Priority,
	}
	if e.SettlesMessage() {
		out.Message = &e.Index
	}
	if e.Kind == model.EffectRetry {
		out.After = 0
		if e.After >= 0 {
			out.RetryAfter = new(config.Duration(e.After))
		}
	}
	if e.Kind == model.EffectEnd {
		out.Reason = "" // only the automatic END has a reason, and a case cannot tell it from the handler's own END
	}
	m := &e.Message
	out.MessageID, out.SessionID, out.MessageType = m.MessageID, m.SessionID, typeSaid(m.Type)
	out.setBody(m.Body)
	out.setProperties(m.Properties, m.PropertyTypes, m.StandardProperties)
	if e.Kind == model.EffectSignal {
		out.Signal, out.Description = e.Text, ""
	}
	if e.Kind == model.EffectJobResult {
		out.Queue = ""
		out.setBody(e.Value)
	}
	return out
}

// typeSaid returns a message type's name, or "" for the default type.
func typeSaid(name string) string {
	if name == broker.TypeDefault {
		return ""
	}
	return name
}

// effectsOf are the effects of a commit, without changes of the state.
func effectsOf(all []model.Effect) Effects {
	list := Effects{}
	for i := range all {
		if k := all[i].Kind; k != model.EffectPutState && k != model.EffectDeleteState {
			list = append(list, effectOf(&all[i]))
		}
	}
	return list
}

// String is the effect on one line: its function and what it is about.
func (e *Effect) String() string {
	text := e.Effect
	for _, more := range []string{e.Queue, e.FarService, e.ConversationHandle, e.MessageType, e.Signal, e.Body} {
		if more != "" {
			text += " " + more
		}
	}
	return english.Truncate(text, shown)
}
