package admin

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
	"parley/internal/text/english"
)

// eventTexts says what happened, for each type of event. docs/reference/events.md has the
// same types; a test compares both with what is written.
var eventTexts = map[string]func(eventFields) string{
	"queue_disabled": func(f eventFields) string {
		if f.has("client") {
			return f.text("status") + f.by()
		}
		return fmt.Sprintf("off: message %d failed, the %s failure in a row, last: %s", f.number("sequence_number"), ordinal(f.number("rollbacks")), cmp.Or(f.text("last_error"), "-"))
	},
	"queue_enabled": sentence("active again$by, was $before"),
	"queue_filling": sentence("fills up: ${bytes:number} of ${max_size:number} bytes"),
	"held_back": func(f eventFields) string {
		if f.text("reason") == bottleneck.MemoryShare {
			return "held back by memory_share, for what it keeps in " + f.text("target")
		}
		return "held back by " + f.text("reason") + ", for its sends to " + f.text("target")
	},
	"queue_deleted":      sentence("deleted with ${messages:message}$by"),
	"definition_altered": sentence("$kind $name altered$by: $detail"),
	"definition_removed": sentence("$kind $name removed$by"),
	"schedule_paused":    sentence("schedule $name paused$by"),
	"schedule_resumed":   sentence("schedule $name resumed$by"),
	"schedule_run":       sentence("schedule $name run$by"),
	"schedule_missed": func(f eventFields) string {
		if f.has("conversation_handle") {
			return "the timer of " + f.owner() + " missed " + f.count("runs", "run")
		}
		return "schedule " + f.text("name") + " missed " + f.count("runs", "run")
	},
	"token_created":   sentence("token $name created with role $role$by"),
	"logged_in":       sentence("$name logged in with role $role"),
	"logged_out":      sentence("$name logged out$by"),
	"api_change":      sentence("$operation at $path$by"),
	"token_rotated":   sentence("token $name rotated$by"),
	"token_narrowed":  sentence("token $name lost the name of something deleted$by"),
	"token_revoked":   sentence("token $name revoked$by"),
	"plugin_deployed": sentence("plugin $plugin runs version ${digest:digest}${release:release}$by, before ${before:digest}${before_release:release}"),
	"plugin_configured": func(f eventFields) string {
		text := "the plan, config values or secrets of plugin " + f.text("plugin") + " changed" + f.by()
		if f.has("plan") {
			text += "; its plan is " + f.text("plan")
		}
		return text
	},
	"plugin_deleted": sentence("plugin $plugin deleted$by"),
	"plugin_staged":  sentence("plugin $plugin has version ${digest:digest} staged, without work$by"),
	"plugin_tried": func(f eventFields) string {
		as := "shadow"
		if share, _ := strconv.ParseFloat(f.text("share"), 64); share > 0 {
			as = "canary of " + english.Percent(share)
		}
		return fmt.Sprintf("plugin %s has version %s as a %s%s", f.text("plugin"), f.digest("digest"), as, f.by())
	},
	"canary_given_up": func(f eventFields) string {
		if f.has("reason") {
			return fmt.Sprintf("the canary %s of plugin %s was aborted: %s", f.digest("digest"), f.text("plugin"), f.text("reason"))
		}
		return fmt.Sprintf("the canary %s of plugin %s was aborted: %d of %d failed, and %d of %d of version %s", f.digest("digest"), f.text("plugin"), f.number("failed"),
			f.number("units"), f.number("kept_failed"), f.number("kept_units"), f.digest("kept"))
	},
	"plugin_refused":         sentence("host $client keeps version ${kept:digest} of plugin $plugin, since ${digest:digest} does not run there: $reason"),
	"circuit_opened":         sentence("plugin $plugin on $client stopped calling $destination: $reason"),
	"circuit_closed":         sentence("plugin $plugin on $client calls $destination again"),
	"purged":                 sentence("${messages:message} of $path deleted$by"),
	"dead_letters_forgotten": sentence("${messages:dead letter} deleted: dead_letter_retention expired"),
	"server_changed":         sentence("Redis has restarted or failed over; its last starts, signals and cancels may be lost"),
	"job_lost":               sentence("job $message_id is lost, after a step had committed"),
	"job_rerun":              sentence("job $message_id rerun$by"),
	"conversation_forgotten": sentence("conversation $handle erased from the archive$by"),
	"job_forgotten":          sentence("the job with the uid $job_uid erased$by"),
	"history_gap":            sentence("finished jobs that the history lacks: ${count:number}"),
	"job_cancelled":          sentence("job $message_id cancelled$by"),
	"maintenance_blocked":    sentence("$task is blocked: $reason"),
	"maintenance_resumed":    sentence("$task is no longer blocked"),
	"message_deleted":        sentence("message ${sequence_number:number} of $path deleted$by"),
	"message_edited":         sentence("message ${sequence_number:number} edited: replaced by message ${new_sequence_number:number}$by"),
	"message_dead_lettered":  sentence("message ${sequence_number:number} dead-lettered$by"),
	"dead_letters": func(f eventFields) string {
		reason := "no reason given"
		if f.has("reason") {
			reason = f.text("reason")
		}
		return fmt.Sprintf("message %d is in %s: %s, the first for ten minutes", f.number("sequence_number"), f.text("path"), reason)
	},
	"unrouted": func(f eventFields) string {
		names, _ := f.Fields["property_names"].(string)
		return fmt.Sprintf("no subscription selected message %s, the first for ten minutes; its properties: %s", f.text("message_id"), cmp.Or(names, "none"))
	},
	"resubmitted": func(f eventFields) string {
		return f.count("messages", "dead letter") + " resubmitted" + f.by() + f.maybe(", first %d", "sequence_number")
	},
	"host_lost":            hostLostText,
	"ghost_reader":         sentence("${messages:message} of $path released without counting an attempt: no live owner for $reader"),
	"ghost_lock":           sentence("the lock of $owner in $path is free again, with ${messages:message} that waited: no live owner for $reader"),
	"stream_lost":          sentence("a stream or its group was lost and recreated with ${messages:message}"),
	"entries_lost":         sentence("message ${sequence_number:number} is gone from Redis"),
	"messages_lost":        sentence("messages ${from:number} to ${to:number} of $owner were lost on the way: Redis lost its last writes"),
	"sequence_repeated":    sentence("message ${message_sequence_number:number} of $owner came with a number that was given before, and is dropped: Redis lost the sender's last writes"),
	"transmission_repeats": sentence("what waits for $target is sent again: Redis lost its last writes"),
	"settled_unheld":       sentence("${messages:message} settled that $reader did not hold; the counters were set right"),
	"conversation_cleaned": sentence("$owner was ended WITH CLEANUP"),
	"effect_dropped":       sentence("the committed effect $effect on $owner had become impossible ($reason)"),
	"fence_lifted":         sentence("the queues no longer wait for database $database"),
	"receipts_lost":        sentence("Redis has lost effects that database $database committed up to $until"),
	"conversation_parked":  sentence("$owner is parked behind dead letter ${sequence_number:number}"),
	"queue_activation":     sentence("${ready:message} ready and nobody receives: a reader is needed"),
	"repaired":             sentence("audit --repair made ${steps:repair} in the $entity"),
	"replica_lost":         sentence("${confirmed:number} of ${wanted:replica} of $server still confirm writes: a failover may lose sends"),
	"not_durable":          sentence("${confirmed:number} of ${wanted:replica} confirmed a turn: a failover may undo it"),
}

// sentence fills the placeholders of pattern: $FIELD is its text, and ${FIELD:NOUN} a count such as "2 messages". $by, $owner, ${FIELD:number},
// ${FIELD:digest} and ${FIELD:release} call the methods of eventFields with those names.
func sentence(pattern string) func(eventFields) string {
	return func(f eventFields) string { return os.Expand(pattern, f.fill) }
}

func (f eventFields) fill(placeholder string) string {
	switch name, form, _ := strings.Cut(placeholder, ":"); {
	case name == "by":
		return f.by()
	case name == "owner":
		return f.owner()
	case form == "":
		return f.text(name)
	case form == "number":
		return strconv.FormatInt(f.number(name), 10)
	case form == "digest":
		return f.digest(name)
	case form == "release":
		return f.release(name)
	default:
		return f.count(name, form)
	}
}

// hostLostText says what a host held when it died, and how much of that counts
// as a failure.
func hostLostText(f eventFields) string {
	text := "host " + f.text("host") + " died or stalled"
	if !f.has("messages") {
		return text + ": its heartbeat stopped"
	}
	text += " with " + f.count("messages", "message")
	if list, _ := f.Fields["sequence_numbers"].([]int64); len(list) > 0 {
		text += " (" + english.Numbers(list)
		if int64(len(list)) < f.number("messages") {
			text += ", …"
		}
		text += ")"
	}
	return text + ": " + f.count("attempts", "failed attempt") + f.maybe(", and %d that may not have begun and are not counted", "uncertain")
}

// eventFields is an event with what its text needs.
type eventFields struct{ *broker.Event }

// has reports whether the event has the field.
func (f eventFields) has(name string) bool { return f.Fields[name] != nil }

// text is a field as text.
func (f eventFields) text(name string) string {
	if !f.has(name) {
		return "?"
	}
	return fmt.Sprint(f.Fields[name])
}

// number is a field as a number, 0 when it is none. Some events have their numbers as text.
func (f eventFields) number(name string) int64 {
	n, isNumber := f.Fields[name].(int64)
	if !isNumber {
		n, _ = strconv.ParseInt(f.text(name), 10, 64)
	}
	return n
}

// digest is the beginning of a field that is one.
func (f eventFields) digest(name string) string {
	if !f.has(name) {
		return "none"
	}
	return model.ShortDigest(f.text(name))
}

// count is a field as a number of things.
func (f eventFields) count(name, noun string) string {
	return english.Plural(int(f.number(name)), noun)
}

// maybe is format with a number, or nothing when there is none.
func (f eventFields) maybe(format, name string) string {
	if f.number(name) == 0 {
		return ""
	}
	return fmt.Sprintf(format, f.number(name))
}

// owner is the session, conversation or group that it happened to.
func (f eventFields) owner() string {
	for _, k := range [][2]string{{"session_id", "session "}, {"conversation_handle", "conversation "}, {"conversation_group_id", "conversation group "}} {
		if f.has(k[0]) {
			return k[1] + f.text(k[0])
		}
	}
	return "a conversation"
}

// by names who did it, where that is known.
func (f eventFields) by() string {
	if !f.has("client") {
		return ""
	}
	return " by " + f.text("client")
}

// ordinal is 1st, 2nd, …
func ordinal(n int64) string {
	suffix := "th"
	if n%100 < 11 || n%100 > 13 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return fmt.Sprint(n) + suffix
}

// EventText says in a sentence what happened. One of a type that this version
// does not know shows its fields.
func EventText(e *broker.Event) string {
	if text := eventTexts[e.Type]; text != nil {
		return text(eventFields{e})
	}
	var all []string
	for _, k := range slices.Sorted(maps.Keys(e.Fields)) {
		all = append(all, strings.ReplaceAll(k, "_", " ")+" "+fmt.Sprint(e.Fields[k]))
	}
	return strings.Join(all, ", ")
}

// EventTypes returns the types of all events, sorted.
func EventTypes() []string { return slices.Sorted(maps.Keys(eventTexts)) }

func (f eventFields) release(key string) string {
	if !f.has(key) {
		return ""
	}
	return " of release " + f.text(key)
}
