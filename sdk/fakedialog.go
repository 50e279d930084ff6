//go:build !wasip1

package sdk

import (
	"fmt"
	"slices"
	"time"

	"parley/sdk/abi"
)

func (f host) dialogBegin(d *Dialog, _ int64, buf []byte) int32 {
	handle := fmt.Sprintf("%08x-0000-4000-8000-%012x", 1, f.handles+1)
	if f.lacks("service:" + d.To) {
		return int32(abi.ErrDenied)
	}
	if len(buf) < len(handle) {
		return int32(len(handle))
	}
	if n := f.stage(Effect{Kind: EffectBegin, Dialog: *d, Conversation: handle}); n < 0 {
		return n
	}
	f.handles++
	return fill(buf, handle)
}

func (f host) dialogSend(conversation string, out *Outgoing, _ []byte) int32 {
	if !sendable(out) {
		return int32(abi.ErrInvalid)
	}
	return f.stage(Effect{Kind: EffectDialogSend, Conversation: conversation, Outgoing: own(out)})
}

func (f host) dialogEnd(conversation string) int32 {
	return f.stage(Effect{Kind: EffectEnd, Conversation: conversation})
}

func (f host) dialogEndError(conversation string, code int32, text string) int32 {
	if code <= 0 || text == "" {
		return int32(abi.ErrInvalid)
	}
	return f.stage(Effect{Kind: EffectEnd, Conversation: conversation, Code: int(code), Text: text})
}

func (f host) dialogMove(conversation, group string) int32 {
	return f.stage(Effect{Kind: EffectMove, Conversation: conversation, Group: group})
}

func (f host) dialogRetained(conversation string) int32 {
	own := func(m FakeMessage) bool { return m.Conversation == conversation }
	if !slices.ContainsFunc(f.Messages, own) {
		return int32(abi.ErrUnknownConversation)
	}
	f.seen = slices.Clone(f.Kept[conversation])
	for _, m := range f.Messages {
		if own(m) {
			m.Retained, m.Status = 1, "locked"
			f.seen = append(f.seen, m)
		}
	}
	return int32(len(f.seen))
}

func (f host) timerAfter(conversation string, ms int64) int32 {
	if ms < 0 {
		return int32(abi.ErrInvalid)
	}
	return f.stage(Effect{Kind: EffectTimer, Conversation: conversation, After: time.Duration(ms) * time.Millisecond})
}

func (f host) timerCron(conversation, spec, zone string) int32 {
	if spec == "" {
		return int32(abi.ErrInvalid)
	}
	return f.stage(Effect{Kind: EffectTimer, Conversation: conversation, Cron: spec, Zone: zone})
}

func (f host) timerCancel(conversation string) int32 {
	return f.stage(Effect{Kind: EffectTimer, Conversation: conversation})
}
