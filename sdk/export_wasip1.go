//go:build !parley_command

package sdk

//go:wasmexport parley_handle
func parleyHandle() int32 {
	kept.reset()
	return run(newUnit(), registered)
}
