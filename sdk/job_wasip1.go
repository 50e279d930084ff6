package sdk

//go:wasmimport parley_v1 job_result
func abiJobResult(value *byte, valueLen uint32) int32

//go:wasmimport parley_v1 job_progress
func abiJobProgress(value *byte, valueLen uint32) int32

// jobImports are the result and the progress of the unit's job.
type jobImports struct{}

func (jobImports) jobResult(value []byte) int32   { return abiJobResult(ptr(value)) }
func (jobImports) jobProgress(value []byte) int32 { return abiJobProgress(ptr(value)) }
