//go:build !wasip1

package sdk

import (
	"slices"

	"parley/sdk/abi"
)

// maxProgress is the host's limit, which this module cannot import.
const maxProgress = 1 << 10

// fakeJob treats every unit of a Fake as a job.
type fakeJob struct{ *Fake }

func (f fakeJob) jobResult(value []byte) int32 {
	return f.stage(Effect{Kind: EffectJobResult, Value: slices.Clone(value)})
}

func (f fakeJob) jobProgress(value []byte) int32 {
	if len(value) > maxProgress {
		return int32(abi.ErrTooLarge)
	}
	f.staged.Progress = append(f.staged.Progress, string(value))
	return 0
}
