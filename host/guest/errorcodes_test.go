package guest

import (
	"testing"

	"parley/sdk/abi"
)

// Units on which the cases of errorCodes call a function.
const (
	onDialog  = "messages of a dialog"
	onPlain   = "a plain message"
	onGranted = "messages of a dialog, for a plugin with all capabilities"
)

// Offsets in the guest's memory.
const (
	atBad  = 100 // two bytes that are no UTF-8
	atName = 200 // "name"
	empty  = 0   // for an empty text
)

// errorCodes are calls that are refused, with their codes.
var errorCodes = []struct {
	unit     string
	function string
	args     []uint64
	want     abi.Errno
}{
	{onDialog, "message_field", []uint64{2, 1, 0, 0}, abi.ErrIndex},
	{onDialog, "message_field", []uint64{1 << 31, 1, 0, 0}, abi.ErrIndex},
	{onDialog, "message_field", []uint64{0, 0, 0, 0}, abi.ErrField},
	{onDialog, "message_field", []uint64{0, 14, 0, 0}, abi.ErrField},
	{onDialog, "message_field", []uint64{uint64(abi.FirstSeen), 1, 0, 0}, abi.ErrIndex},
	{onDialog, "message_number", []uint64{2, 1, 0}, abi.ErrIndex},
	{onDialog, "message_number", []uint64{0, 11, 0}, abi.ErrField},
	{onDialog, "message_body", []uint64{2, 0, 0}, abi.ErrIndex},
	{onDialog, "message_json", []uint64{2, empty, 0, 0, 0}, abi.ErrIndex},
	{onDialog, "message_json", []uint64{2, memorySize, 1, 0, 0}, abi.ErrFault}, // it wins
	{onDialog, "message_json", []uint64{0, atName, 4, 0, 0}, abi.ErrInvalid},
	{onDialog, "message_json", []uint64{0, atBad, 2, 0, 0}, abi.ErrInvalid},
	{onDialog, "message_json", []uint64{0, empty, 0, 0, 0}, abi.ErrFormat},
	{onDialog, "message_json", []uint64{1, empty, 0, 0, 0}, abi.ErrFormat}, // an empty body
	{onDialog, "message_json_offset", []uint64{2}, abi.ErrIndex},
	{onDialog, "message_properties", []uint64{2, 0, 0}, abi.ErrIndex},
	{onDialog, "message_property", []uint64{2, atName, 4, 0, 0}, abi.ErrIndex},
	{onDialog, "message_property", []uint64{0, atName, 4, 0, 0}, abi.ErrNotFound},
	{onDialog, "message_field", []uint64{0, 19, 0, 0}, abi.ErrField},
	{onDialog, "message_field", []uint64{0, 27, 0, 0}, abi.ErrField},
	{onDialog, "message_property_type", []uint64{2, atName, 4}, abi.ErrIndex},
	{onDialog, "message_property_type", []uint64{0, atName, 4}, abi.ErrNotFound},
	{onDialog, "send_property", []uint64{atName, 4, 5, 0, 0}, abi.ErrField},
	{onDialog, "send_property", []uint64{atName, 4, 5, memorySize, 1}, abi.ErrFault}, // it wins
	{onDialog, "send_field", []uint64{19, atName, 4}, abi.ErrField},
	{onDialog, "send_field", []uint64{27, atName, 4}, abi.ErrField},
	{onDialog, "send_field", []uint64{1, atName, 4}, abi.ErrField},
	{onDialog, "config", []uint64{atName, 4, 0, 0}, abi.ErrNotFound},
	{onDialog, "state_get", []uint64{atName, 4, 0, 0}, abi.ErrNotFound},
	{onDialog, "state_put", []uint64{atName, 0, 0, 0}, abi.ErrInvalid},
	{onDialog, "state_put", []uint64{atBad, 2, 0, 0}, abi.ErrInvalid},
	{onDialog, "state_delete", []uint64{atBad, 2}, abi.ErrInvalid},
	{onPlain, "state_get", []uint64{atName, 4, 0, 0}, abi.ErrNoState},
	{onPlain, "state_put", []uint64{atName, 4, 0, 0}, abi.ErrNoState},
	{onPlain, "state_delete", []uint64{atName, 4}, abi.ErrNoState},
	{onPlain, "dialog_send", []uint64{empty, 0, 0, 0, 0, 0, 0, 0}, abi.ErrUnknownConversation},
	{onPlain, "dialog_end", []uint64{empty, 0}, abi.ErrUnknownConversation},
	{onDialog, "dialog_send", []uint64{atBad, 2, 0, 0, 0, 0, 0, 0}, abi.ErrInvalid},
	{onDialog, "dialog_send", []uint64{empty, 0, 0, 0, atName, 4, 0, 0}, abi.ErrInvalid},
	{onDialog, "dialog_end_error", []uint64{empty, 0, 0, atName, 4}, abi.ErrInvalid},
	{onDialog, "dialog_end_error", []uint64{empty, 0, 127, atName, 0}, abi.ErrInvalid},
	{onDialog, "dialog_end_error", []uint64{empty, 0, 1<<32 - 5, atName, 4}, abi.ErrInvalid},
	{onDialog, "dialog_begin", []uint64{atBad, 2, atName, 4, 0, 0, 0, 0, 0, 0, 64}, abi.ErrInvalid},
	{onDialog, "dialog_begin", []uint64{atName, 4, atName, 4, 0, 0, 0, 0, 1<<64 - 2, 0, 64}, abi.ErrInvalid},
	{onPlain, "dialog_move", []uint64{empty, 0, atName, 4}, abi.ErrUnknownConversation},
	{onDialog, "dialog_move", []uint64{empty, 0, atBad, 2}, abi.ErrInvalid},
	{onPlain, "timer_after", []uint64{empty, 0, 1000}, abi.ErrUnknownConversation},
	{onDialog, "timer_after", []uint64{empty, 0, 1<<64 - 1}, abi.ErrInvalid},
	{onPlain, "timer_cron", []uint64{empty, 0, atName, 4, 0, 0}, abi.ErrUnknownConversation},
	{onDialog, "timer_cron", []uint64{empty, 0, atName, 0, 0, 0}, abi.ErrInvalid},
	{onPlain, "timer_cancel", []uint64{empty, 0}, abi.ErrUnknownConversation},
	{onDialog, "dialog_retained", []uint64{atName, 4}, abi.ErrUnknownConversation}, // not of this unit
	{onDialog, "dialog_retained", []uint64{empty, 0}, abi.ErrNotAvailable},         // no Retainer
	{onPlain, "dialog_retained", []uint64{empty, 0}, abi.ErrUnknownConversation},
	{onDialog, "queue_peek", []uint64{empty, 0, 0, 1}, abi.ErrInvalid},
	{onDialog, "queue_peek", []uint64{atName, 4, 1<<64 - 1, 1}, abi.ErrInvalid},
	{onDialog, "queue_peek", []uint64{atName, 4, 0, 0}, abi.ErrInvalid},
	{onDialog, "queue_peek", []uint64{atName, 4, 0, maxPeek + 1}, abi.ErrInvalid},
	{onDialog, "queue_peek", []uint64{atName, 4, 0, 1}, abi.ErrDenied},
	{onGranted, "queue_peek", []uint64{atName, 4, 0, 1}, abi.ErrNotAvailable}, // no Peeker
	{onDialog, "conversation_end", []uint64{atName, 4, atName, 4, 127, atName, 4}, abi.ErrDenied},
	{onGranted, "conversation_end", []uint64{empty, 0, atName, 4, 127, atName, 4}, abi.ErrInvalid},
	{onGranted, "conversation_end", []uint64{atName, 4, empty, 0, 127, atName, 4}, abi.ErrInvalid},
	{onGranted, "conversation_end", []uint64{atName, 4, atName, 4, 0, atName, 4}, abi.ErrInvalid},
	{onGranted, "conversation_end", []uint64{atName, 4, atName, 4, 127, empty, 0}, abi.ErrInvalid},
	{onGranted, "conversation_end", []uint64{atName, 4, atName, 4, 127, atBad, 2}, abi.ErrInvalid},
	{onDialog, "queue_enable", []uint64{atName, 4, 0}, abi.ErrDenied},
	{onGranted, "queue_enable", []uint64{empty, 0, 0}, abi.ErrInvalid},
	{onGranted, "queue_enable", []uint64{atName, 4, 1<<64 - 1}, abi.ErrInvalid},
	{onDialog, "topic_publish", []uint64{atName, 4, atBad, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, abi.ErrInvalid},
	{onDialog, "message_dead_letter", []uint64{2, atName, 4, atName, 4}, abi.ErrIndex},
	{onDialog, "message_dead_letter", []uint64{uint64(abi.FirstSeen), atName, 4, atName, 4}, abi.ErrIndex},
	{onDialog, "message_dead_letter", []uint64{1<<32 - 1, atName, 4, atName, 4}, abi.ErrIndex},
	{onDialog, "message_dead_letter", []uint64{2, memorySize, 1, atName, 4}, abi.ErrFault}, // it wins
	{onDialog, "message_defer", []uint64{0}, abi.ErrInvalid},
	{onDialog, "message_retry", []uint64{0, atName, 4, 0}, abi.ErrInvalid},
	{onPlain, "message_retry", []uint64{1, atName, 4, 0}, abi.ErrIndex},
	{onPlain, "message_retry", []uint64{0, atName, 4, 1<<64 - 2}, abi.ErrInvalid},
	{onPlain, "message_defer", []uint64{1}, abi.ErrIndex},
	{onPlain, "message_defer", []uint64{uint64(abi.FirstSeen)}, abi.ErrIndex},
	{onDialog, "queue_send", []uint64{atName, 4, atBad, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, abi.ErrInvalid},
	{onDialog, "queue_send", []uint64{atName, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1<<64 - 1, 0}, abi.ErrInvalid},
	{onDialog, "queue_send", []uint64{atName, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1<<64 - 1}, abi.ErrInvalid},
	{onPlain, "job_result", []uint64{atName, 4}, abi.ErrNoJob},
	{onPlain, "job_progress", []uint64{atName, 4}, abi.ErrNoJob},
	{onPlain, "job_output", []uint64{atName, 4}, abi.ErrNoJob},
	{onPlain, "workflow_next", []uint64{atName, 4}, abi.ErrNoJob},
	{onPlain, "workflow_do", []uint64{abi.DoStep, atName, 4, 0, 0, 0, 0, 0}, abi.ErrNoJob},
	{onDialog, "retry_after", []uint64{1<<64 - 1}, abi.ErrInvalid},
	{onDialog, "random", []uint64{0, maxRandom + 1}, abi.ErrFault},
	{onDialog, "span_end", []uint64{0}, abi.ErrIndex},
	{onDialog, "span_end", []uint64{1}, abi.ErrIndex},
}

// TestErrorCodes: what is refused has its code, and writes and stages nothing.
func TestErrorCodes(t *testing.T) {
	proxies := map[string]*proxy{
		onDialog:  newProxy(t, Options{}, dialogInvocation()),
		onPlain:   newProxy(t, Options{}, invocation(plain("x"))),
		onGranted: newProxy(t, Options{Capabilities: Capabilities()}, dialogInvocation()),
	}
	for _, c := range errorCodes {
		p := proxies[c.unit]
		p.wipe()
		p.put(atBad, "\xff\xfe")
		p.put(atName, "name")
		if n := p.call(c.function, c.args...); n != int64(c.want) {
			t.Errorf("%s%v on %s returned %d, want %s", c.function, c.args, c.unit, n, c.want.Name())
		}
		p.want(atBad, "\xff\xfe")
		p.want(atName, "name")
		if len(p.in.effects) > 0 {
			t.Errorf("%s%v staged %+v", c.function, c.args, p.in.effects)
		}
	}
}
