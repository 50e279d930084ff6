package flow

import (
	"bytes"
	"errors"
	"unsafe"

	"parley/sdk/abi"
)

//go:wasmimport parley_v1 workflow_next
func workflowNext(buf *byte, bufLen uint32) int32

//go:wasmimport parley_v1 workflow_do
func workflowDo(kind uint32, name, queue string, data *byte, dataLen uint32, number int64) int32

var instruction = make([]byte, 1024)

// Next implements Host.
func (pluginHost) Next() (abi.Instruction, error) {
	n := workflowNext(&instruction[0], uint32(len(instruction)))
	switch {
	case abi.Errno(n) == abi.ErrNoJob:
		return abi.Instruction{}, errors.New("a workflow runs only on a job queue; give the queue the setting jobs: {}")
	case n < 0:
		return abi.Instruction{}, abi.Errno(n)
	case n == 0:
		return abi.Instruction{}, nil
	case int(n) > len(instruction):
		large := make([]byte, n)
		workflowNext(&large[0], uint32(n))
		return abi.DecodeInstruction(large), nil
	}
	return abi.DecodeInstruction(bytes.Clone(instruction[:n])), nil
}

// Do implements Host.
func (pluginHost) Do(c abi.Command) (uint32, error) {
	n := workflowDo(c.Kind, c.Name, c.Queue, unsafe.SliceData(c.Data), uint32(len(c.Data)), c.Number)
	if n < 0 {
		return 0, abi.Errno(n)
	}
	return uint32(n), nil
}
