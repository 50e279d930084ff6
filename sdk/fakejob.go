//go:build !wasip1

package sdk

import (
	"encoding/json"
	"slices"

	"parley/sdk/abi"
)

// maxProgress is the host's limit, which this module cannot import.
const maxProgress = 1 << 10

// jobResult, like the rest of this file, treats every unit of a Fake as a job.
func (f host) jobResult(value []byte) int32 {
	return f.stage(Effect{Kind: EffectJobResult, Value: slices.Clone(value)})
}

func (f host) jobProgress(value []byte) int32 {
	if len(value) > maxProgress {
		return int32(abi.ErrTooLarge)
	}
	f.staged.Progress = append(f.staged.Progress, string(value))
	return 0
}

func (f host) jobOutput(chunk []byte) int32 {
	f.staged.Output += string(chunk)
	return 0
}

func (f host) jobSignal(queue, id, name string, value []byte) int32 {
	if name == "" || len(value) > 0 && !json.Valid(value) {
		return int32(abi.ErrInvalid)
	}
	return f.stageForJob(Effect{Kind: EffectSignal, Queue: queue, Outgoing: Outgoing{ID: id}, Text: name, Value: slices.Clone(value)})
}

func (f host) jobCancel(queue, id string) int32 {
	return f.stageForJob(Effect{Kind: EffectCancelJob, Queue: queue, Outgoing: Outgoing{ID: id}})
}

func (f host) stageForJob(e Effect) int32 {
	switch {
	case f.lacks("signal:" + e.Queue):
		return int32(abi.ErrDenied)
	case e.Outgoing.ID == "":
		return int32(abi.ErrInvalid)
	}
	return f.stage(e)
}
