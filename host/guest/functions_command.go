package guest

import (
	"github.com/tetratelabs/wazero/api"

	"parley/internal/model"
	"parley/sdk/abi"
)

// conversationEnd stages a command that ends a conversation of another queue with an error.
func conversationEnd(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	e := model.Effect{Kind: model.EffectCommandEnd, Queue: a.name(), Conversation: a.name()}
	e.Code = int(int32(a.u32()))
	e.Text = in.secrets.hide(a.name(), false, false)
	if e.Queue == "" || e.Conversation == "" || e.Code <= 0 || e.Text == "" {
		a.refuse(abi.ErrInvalid)
	}
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.deny(ConversationEnd, ""):
		return int64(abi.ErrDenied)
	}
	return in.stage(e)
}

// queueEnable stages a command that turns another queue ON, unless that has happened since the given epoch.
func queueEnable(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	e := model.Effect{Kind: model.EffectCommandEnable, Queue: a.name(), Epoch: a.i64()}
	if e.Queue == "" || e.Epoch < 0 {
		a.refuse(abi.ErrInvalid)
	}
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.deny(QueueEnable, ""):
		return int64(abi.ErrDenied)
	}
	return in.stage(e)
}
