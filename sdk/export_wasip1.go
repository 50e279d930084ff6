//go:build !parley_command

package sdk

import "parley/sdk/internal/attempt"

//go:wasmexport parley_handle
func parleyHandle() int32 {
	kept.reset()
	u := newUnit()
	if first := attempt.BeforeFirst; first != nil {
		attempt.BeforeFirst = nil
		first()
	}
	return run(u, registered)
}
