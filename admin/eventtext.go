package admin

import (
	"cmp"
	"fmt"
	"maps"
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
	"queue_enabled": func(f eventFields) string { return "active again" + f.by() + ", was " + f.text("before") },
	"queue_filling": func(f eventFields) string {
		return fmt.Sprintf("fills up: %d of %d bytes", f.number("bytes"), f.number("max_size"))
	},
	"held_back": func(f eventFields) string {
		if f.text("reason") == bottleneck.MemoryShare {
			return "held back by memory_share, for what it keeps in " + f.text("target")
		}
		return "held back by " + f.text("reason") + ", for its sends to " + f.text("target")
	},
	"queue_deleted": func(f eventFields) string { return "deleted with " + f.count("messages", "message") + f.by() },
	"definition_altered": func(f eventFields) string {
		return f.text("kind") + " " + f.text("name") + " altered" + f.by() + ": " + f.text("detail")
	},
	"definition_removed": func(f eventFields) string { return f.text("kind") + " " + f.text("name") + " removed" + f.by() },
	"schedule_paused":    func(f eventFields) string { return "schedule " + f.text("name") + " paused" + f.by() },
	"schedule_resumed":   func(f eventFields) string { return "schedule " + f.text("name") + " resumed" + f.by() },
	"schedule_run":       func(f eventFields) string { return "schedule " + f.text("name") + " run" + f.by() },
	"schedule_missed": func(f eventFields) string {
		if f.has("conversation_handle") {
			return "the timer of " + f.owner() + " missed " + f.count("runs", "run")
		}
		return "schedule " + f.text("name") + " missed " + f.count("runs", "run")
	},
	"token_created": func(f eventFields) string {
		return "token " + f.text("name") + " created with role " + f.text("role") + f.by()
	},
	"logged_in":     func(f eventFields) string { return f.text("name") + " logged in with role " + f.text("role") },
	"logged_out":    func(f eventFields) string { return f.text("name") + " logged out" + f.by() },
	"api_change":    func(f eventFields) string { return f.text("operation") + " at " + f.text("path") + f.by() },
	"token_rotated": func(f eventFields) string { return "token " + f.text("name") + " rotated" + f.by() },
	"token_narrowed": func(f eventFields) string {
		return "token " + f.text("name") + " lost the name of something deleted" + f.by()
	},
	"token_revoked": func(f eventFields) string { return "token " + f.text("name") + " revoked" + f.by() },
	"plugin_deployed": func(f eventFields) string {
		return "plugin " + f.text("plugin") + " runs version " + f.digest("digest") + f.ofRelease("release") + f.by() + ", before " + f.digest("before") + f.ofRelease("before_release")
	},
	"plugin_configured": func(f eventFields) string {
		text := "the plan, config values or secrets of plugin " + f.text("plugin") + " changed" + f.by()
		if f.has("plan") {
			text += "; its plan is " + f.text("plan")
		}
		return text
	},
	"plugin_deleted": func(f eventFields) string { return "plugin " + f.text("plugin") + " deleted" + f.by() },
	"plugin_staged": func(f eventFields) string {
		return "plugin " + f.text("plugin") + " has version " + f.digest("digest") + " staged, without work" + f.by()
	},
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
	"plugin_refused": func(f eventFields) string {
		return fmt.Sprintf("host %s keeps version %s of plugin %s, since %s does not run there: %s", f.text("client"), f.digest("kept"), f.text("plugin"), f.digest("digest"), f.text("reason"))
	},
	"circuit_opened": func(f eventFields) string {
		return fmt.Sprintf("plugin %s on %s stopped calling %s: %s", f.text("plugin"), f.text("client"), f.text("destination"), f.text("reason"))
	},
	"circuit_closed": func(f eventFields) string {
		return fmt.Sprintf("plugin %s on %s calls %s again", f.text("plugin"), f.text("client"), f.text("destination"))
	},
	"purged": func(f eventFields) string {
		return f.count("messages", "message") + " of " + f.text("path") + " deleted" + f.by()
	},
	"dead_letters_forgotten": func(f eventFields) string {
		return f.count("messages", "dead letter") + " deleted: dead_letter_retention expired"
	},
	"server_changed": func(eventFields) string {
		return "Redis has restarted or failed over; its last starts, signals and cancels may be lost"
	},
	"job_lost": func(f eventFields) string {
		return "job " + f.text("message_id") + " is lost, after a step had committed"
	},
	"job_rerun": func(f eventFields) string { return "job " + f.text("message_id") + " rerun" + f.by() },
	"conversation_forgotten": func(f eventFields) string {
		return "conversation " + f.text("handle") + " erased from the archive" + f.by()
	},
	"job_forgotten": func(f eventFields) string { return "the job with the uid " + f.text("job_uid") + " erased" + f.by() },
	"history_gap": func(f eventFields) string {
		return fmt.Sprintf("finished jobs that the history lacks: %d", f.number("count"))
	},
	"job_cancelled":       func(f eventFields) string { return "job " + f.text("message_id") + " cancelled" + f.by() },
	"maintenance_blocked": func(f eventFields) string { return f.text("task") + " is blocked: " + f.text("reason") },
	"maintenance_resumed": func(f eventFields) string { return f.text("task") + " is no longer blocked" },
	"message_deleted": func(f eventFields) string {
		return fmt.Sprintf("message %d of %s deleted", f.number("sequence_number"), f.text("path")) + f.by()
	},
	"message_edited": func(f eventFields) string {
		return fmt.Sprintf("message %d edited: replaced by message %d", f.number("sequence_number"), f.number("new_sequence_number")) + f.by()
	},
	"message_dead_lettered": func(f eventFields) string {
		return fmt.Sprintf("message %d dead-lettered", f.number("sequence_number")) + f.by()
	},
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
	"host_lost": hostLostText,
	"ghost_reader": func(f eventFields) string {
		return f.count("messages", "message") + " of " + f.text("path") + " released without counting an attempt: no live owner for " + f.text("reader")
	},
	"ghost_lock": func(f eventFields) string {
		return "the lock of " + f.owner() + " in " + f.text("path") + " is free again, with " + f.count("messages", "message") + " that waited: no live owner for " + f.text("reader")
	},
	"stream_lost": func(f eventFields) string {
		return "a stream or its group was lost and recreated with " + f.count("messages", "message")
	},
	"entries_lost": func(f eventFields) string {
		return fmt.Sprintf("message %d is gone from Redis", f.number("sequence_number"))
	},
	"messages_lost": func(f eventFields) string {
		return fmt.Sprintf("messages %d to %d of %s were lost on the way: Redis lost its last writes", f.number("from"), f.number("to"), f.owner())
	},
	"sequence_repeated": func(f eventFields) string {
		return fmt.Sprintf("message %d of %s came with a number that was given before, and is dropped: Redis lost the sender's last writes", f.number("message_sequence_number"), f.owner())
	},
	"transmission_repeats": func(f eventFields) string {
		return "what waits for " + f.text("target") + " is sent again: Redis lost its last writes"
	},
	"settled_unheld": func(f eventFields) string {
		return f.count("messages", "message") + " settled that " + f.text("reader") + " did not hold; the counters were set right"
	},
	"conversation_cleaned": func(f eventFields) string { return f.owner() + " was ended WITH CLEANUP" },
	"effect_dropped": func(f eventFields) string {
		return "the committed effect " + f.text("effect") + " on " + f.owner() + " had become impossible (" + f.text("reason") + ")"
	},
	"fence_lifted": func(f eventFields) string { return "the queues no longer wait for database " + f.text("database") },
	"receipts_lost": func(f eventFields) string {
		return "Redis has lost effects that database " + f.text("database") + " committed up to " + f.text("until")
	},
	"conversation_parked": func(f eventFields) string {
		return fmt.Sprintf("%s is parked behind dead letter %d", f.owner(), f.number("sequence_number"))
	},
	"queue_activation": func(f eventFields) string {
		return f.count("ready", "message") + " ready and nobody receives: a reader is needed"
	},
	"repaired": func(f eventFields) string {
		return "audit --repair made " + f.count("steps", "repair") + " in the " + f.text("entity")
	},
	"replica_lost": func(f eventFields) string {
		return fmt.Sprintf("%d of %s of %s still confirm writes: a failover may lose sends", f.number("confirmed"), english.Plural(int(f.number("wanted")), "replica"), f.text("server"))
	},
	"not_durable": func(f eventFields) string {
		return fmt.Sprintf("%d of %s confirmed a turn: a failover may undo it", f.number("confirmed"), english.Plural(int(f.number("wanted")), "replica"))
	},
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

func (f eventFields) ofRelease(key string) string {
	if !f.has(key) {
		return ""
	}
	return " of release " + f.text(key)
}
