package sdk

//go:wasmimport parley_v1 job_result
func abiJobResult(value *byte, valueLen uint32) int32

//go:wasmimport parley_v1 job_progress
func abiJobProgress(value *byte, valueLen uint32) int32

//go:wasmimport parley_v1 job_output
func abiJobOutput(chunk *byte, chunkLen uint32) int32

//go:wasmimport parley_v1 job_signal
func abiJobSignal(queue, id, name string, value *byte, valueLen uint32) int32

//go:wasmimport parley_v1 job_cancel
func abiJobCancel(queue, id string) int32

func (host) jobResult(value []byte) int32     { return abiJobResult(ptr(value)) }
func (host) jobProgress(value []byte) int32   { return abiJobProgress(ptr(value)) }
func (host) jobOutput(chunk []byte) int32     { return abiJobOutput(ptr(chunk)) }
func (host) jobCancel(queue, id string) int32 { return abiJobCancel(queue, id) }

func (host) jobSignal(queue, id, name string, value []byte) int32 {
	at, size := ptr(value)
	return abiJobSignal(queue, id, name, at, size)
}
