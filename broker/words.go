package broker

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Words implements Definition.
func (t MessageType) Words() []Setting {
	w := []Setting{{"validation", t.Validation}}
	for i, s := range t.Schemas {
		sum := sha256.Sum256(s)
		w = append(w, Setting{fmt.Sprintf("schemas[%d]", i), fmt.Sprintf("%d bytes (%x)", len(s), sum[:4])})
	}
	return w
}

// Words implements Definition.
func (c Contract) Words() []Setting {
	var w []Setting
	for _, t := range slices.Sorted(maps.Keys(c.Messages)) {
		w = append(w, Setting{"messages." + t, string(c.Messages[t])})
	}
	return w
}

func durableText(q QueueSettings) string {
	if q.Durable == 0 && !q.SkipReplicas {
		return "auto"
	}
	return strconv.Itoa(q.Durable)
}

// Words implements Definition.
func (q QueueSettings) Words() []Setting {
	w := []Setting{
		{"status", string(q.Said)},
		{"poison_message_handling.status", OnOff(q.Poison.On)},
		{"poison_message_handling.rollbacks", strconv.Itoa(q.Poison.Rollbacks)},
		{"poison_message_handling.scope", q.Poison.Scope},
		{"max_delivery_count", strconv.Itoa(q.MaxDelivery)},
		{"retry.initial", spanText(q.Retry.Initial)},
		{"retry.max", spanText(q.Retry.Max)},
		{"retry.multiplier", strconv.FormatFloat(q.Retry.Multiplier, 'f', -1, 64)},
		{"retry.jitter", strconv.FormatFloat(q.Retry.Jitter, 'f', -1, 64)},
		{"lock_duration", spanText(q.LockDuration)},
		{"expected_duration", spanText(q.ExpectedDuration)},
		{"retention", OnOff(q.Retention)},
		{"archive", OnOff(q.Archive)},
		{"archive_retention", spanText(q.ArchiveRetention)},
		{"archive_database", q.ArchiveDatabase},
		{"max_message_size", sizeText(q.MaxMessageSize)},
		{"max_size", sizeText(q.MaxSize)},
		{"on_full_target", map[bool]string{false: "dead_letter", true: "wait"}[q.WaitOnFullTarget]},
		{"default_message_time_to_live", spanText(q.DefaultTTL)},
		{"dead_lettering_on_message_expiration", OnOff(q.DeadLetterTTL)},
		{"expire_whole_sessions", OnOff(q.ExpireSessions)},
		{"on_dead_letter", cmp.Or(q.OnDeadLetter, q.AfterDeadLetter()+" (default)")},
		{"auto_end", OnOff(q.AutoEnd)},
		{"durable", durableText(q)},
		{"priority_aging", spanText(q.PriorityAging)},
		{"dead_letter_retention", spanText(q.KeepDead)},
		{"max_state_size", strconv.Itoa(q.MaxStateSize)},
		{"validate_messages", OnOff(q.ValidateMessages)},
		{"requires_session", OnOff(q.RequiresSession)},
		{"requires_duplicate_detection", OnOff(q.DetectDuplicates)},
		{"duplicate_detection_history_time_window", spanText(q.DuplicateWindow)},
		{"forward_to", q.ForwardTo},
		{"forward_dead_letters_to", q.ForwardDeadTo},
	}
	w = slices.Concat(w, q.flowWords(), q.Jobs.words())
	if q.Topic != nil {
		w = append(w, q.Topic.words()...)
	}
	if q.Subscription != nil {
		w = append(w, q.Subscription.words()...)
	}
	return w
}

// Words implements Definition.
func (s Service) Words() []Setting {
	return []Setting{{"queue", s.Queue}, {"contracts", "[" + strings.Join(s.Contracts, ", ") + "]"}}
}

// Words implements Definition.
func (p PriorityRule) Words() []Setting {
	return []Setting{{"contract", p.Contract}, {"local_service", p.Local}, {"remote_service", p.Remote}, {"level", strconv.Itoa(p.Level)}}
}

// Words implements Definition.
func (n EventNotification) Words() []Setting {
	return []Setting{{"event", n.Event}, {"queue", n.Queue}, {"to", n.To}}
}

// Words implements Definition.
func (s Schedule) Words() []Setting {
	words := []Setting{{"cron", s.Cron}, {"time_zone", s.Zone}, {"to", s.To}, {"type", s.Type}}
	if s.ToQueue != "" {
		words = append(words, Setting{"queue", s.ToQueue})
	}
	if s.Body != "" {
		words = append(words, Setting{"body", strconv.Quote(s.Body)})
	}
	if s.Overlap != "" && s.Overlap != OverlapAllow {
		words = append(words, Setting{"overlap", s.Overlap})
	}
	return words
}

// OnOff formats a boolean as the config file does: on or off.
func OnOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// spanText formats d without the zero units that Go appends to whole minutes and hours.
func spanText(d time.Duration) string {
	text := d.String()
	if d != 0 && d%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
		if d%time.Hour == 0 {
			text = strings.TrimSuffix(text, "0m")
		}
	}
	return text
}

// sizeText is a number of bytes in the greatest unit of which it is a multiple.
func sizeText(n int) string {
	switch {
	case n > 0 && n%(1<<20) == 0:
		return strconv.Itoa(n>>20) + "MiB"
	case n > 0 && n%(1<<10) == 0:
		return strconv.Itoa(n>>10) + "KiB"
	}
	return strconv.Itoa(n)
}

// Stated summarizes a new definition: a queue's non-default settings, or all settings that are set for other kinds.
func Stated(d Definition) string {
	usual := map[string]string{}
	var defaults []Setting
	switch d := d.(type) {
	case QueueSettings:
		defaults = DefaultQueue(d.Name, false).Words()
	case PluginTemplate:
		defaults = under("queue", DefaultQueue("", false).Words())
	}
	for _, s := range defaults {
		usual[s.Key] = s.Value
	}
	var out []string
	for _, s := range d.Words() {
		if s.Value != usual[s.Key] {
			out = append(out, s.Key+" "+s.Value)
		}
	}
	return strings.Join(out, ", ")
}

// Altered describes the settings that differ between old and now, as key, old value → new value. It returns "" if none does.
func Altered(old, now Definition) string {
	was, is := map[string]string{}, map[string]string{}
	var keys []string
	for _, s := range old.Words() {
		was[s.Key] = s.Value
		keys = append(keys, s.Key)
	}
	for _, s := range now.Words() {
		is[s.Key] = s.Value
		if _, both := was[s.Key]; !both {
			keys = append(keys, s.Key)
		}
	}
	var out []string
	for _, k := range keys {
		if was[k] != is[k] {
			out = append(out, k+" "+cmp.Or(was[k], "none")+" → "+cmp.Or(is[k], "none"))
		}
	}
	return strings.Join(out, ", ")
}
