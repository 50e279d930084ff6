package guest

import (
	"slices"

	"parley/internal/model"
	"parley/internal/runner/redact"
	"parley/sdk/abi"
)

// jobResult stages the result of the unit's job, in the place of an earlier one.
func jobResult(in *instance, a args) int64 {
	value := a.clone()
	switch {
	case a.err != 0:
		return int64(a.err)
	case !in.inv.Unit.Messages[0].IsJob():
		return int64(abi.ErrNoJob)
	}
	result := model.Effect{Kind: model.EffectJobResult, Queue: in.inv.Queue, Value: value}
	if in.next != nil {
		result.IsText = model.IsAmbiguousText(in.next.message.ContentType, value)
	}
	earlier := slices.IndexFunc(in.effects, func(e model.Effect) bool { return e.Kind == model.EffectJobResult })
	if n := in.stage(result); n < 0 || earlier < 0 {
		return n
	}
	in.effects, in.effectBytes = in.effects[:len(in.effects)-1], in.effectBytes-effectSize(&result)
	return in.restage(earlier, result)
}

// jobProgress reports the progress of the unit's job.
func jobProgress(in *instance, a args) int64 {
	value := a.view()
	if a.err != 0 {
		return int64(a.err)
	}
	if in.secrets.price() > 0 && model.CheckJobProgress(value) == nil {
		in.charge(len(value) * in.secrets.price())
		value = []byte(in.secrets.hide(string(value), false, false))
	}
	if err := in.inv.ReportProgress(value); err != nil {
		return in.refuse(err)
	}
	return 0
}

// jobOutput appends to the output of the unit's job.
func jobOutput(in *instance, a args) int64 {
	chunk := a.view()
	if a.err != 0 {
		return int64(a.err)
	}
	if err := in.inv.AppendOutput(nil); err != nil { // before the redactor keeps any of it
		return in.refuse(err)
	}
	in.charge(len(chunk) * (1 + in.secrets.price()))
	if in.outputRedactor == nil && in.secrets != nil {
		in.outputRedactor = redact.NewStream(in.secrets.hidden)
	}
	for part := range slices.Chunk(chunk, model.MaxJobOutputChunk) {
		if stop := in.check(); stop != nil {
			panic(stop)
		}
		if in.outputRedactor != nil {
			part = in.outputRedactor.Next(part)
		}
		in.held.jobOutput = min(in.held.jobOutput+len(part), model.MaxJobOutput)
		in.holdRecords(0)
		in.passOutput(part)
	}
	return 0
}

func (in *instance) passOutput(redacted []byte) {
	if in.inv.Output != nil && len(redacted) > 0 {
		in.inv.Output(redacted)
	}
}

// flushOutput flushes the output that the redactor still holds. It is only for an attempt that commits, since any
// other's output may end inside a secret.
func (in *instance) flushOutput() {
	if in.outputRedactor != nil {
		in.passOutput(in.outputRedactor.Flush())
	}
}

// jobSignal stages a signal to a job of any queue.
func jobSignal(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectSignal, Queue: a.name()}
	e.Message.MessageID, e.Text, e.Message.Body = a.name(), a.name(), a.clone()
	return a.stageIfGranted(&e, ToSignal, e.Queue)
}

// jobCancel stages the cancellation of a job of any queue.
func jobCancel(in *instance, a args) int64 {
	e := model.Effect{Kind: model.EffectCancelJob, Queue: a.name()}
	e.Message.MessageID = a.name()
	return a.stageIfGranted(&e, ToSignal, e.Queue)
}
