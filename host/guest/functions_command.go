package guest

import (
	"parley/internal/model"
	"parley/sdk/abi"
)

// conversationEnd stages a command that ends a conversation of another queue with an error.
func conversationEnd(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectCommandEnd, Queue: a.name(), Conversation: a.name()}
	e.Code = int(int32(a.u32()))
	e.Text = in.secrets.hide(a.name(), false, false)
	if e.Queue == "" || e.Conversation == "" || e.Code <= 0 || e.Text == "" {
		a.refuse(abi.ErrInvalid)
	}
	return a.stageIfGranted(&e, ConversationEnd, "")
}

// queueEnable stages a command that turns another queue ON, unless that has happened since the given epoch.
func queueEnable(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectCommandEnable, Queue: a.name(), Epoch: a.i64()}
	if e.Queue == "" || e.Epoch < 0 {
		a.refuse(abi.ErrInvalid)
	}
	return a.stageIfGranted(&e, QueueEnable, "")
}
