//go:build !parley_command

package sdk

//go:wasmexport parley_handle
func parleyHandle() int32 {
	kept.reset()
	return run(newUnit(), registered)
}

// parleyCheck fails the start of a plugin that would fail every message, so that hosts keep its previous version.
//
//go:wasmexport parley_check
func parleyCheck() {
	if registered == nil {
		panic("the plugin registered no handler: call sdk.Handle from init, because main never runs")
	}
}
