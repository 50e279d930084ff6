//go:build wasip1

// Command extism is the guest noop for Extism. It reads its input eight bytes at a time, as Extism's Go PDK does.
package main

import "encoding/binary"

//go:wasmimport extism:host/env input_length
func inputLength() uint64

//go:wasmimport extism:host/env input_load_u64
func inputWord(offset uint64) uint64

var body []byte

// handle fails on an empty input, so that a host which passes none is noticed.
//
//go:wasmexport handle
func handle() int32 {
	length := inputLength()
	body = make([]byte, 0, length)
	for offset := uint64(0); offset+8 <= length; offset += 8 {
		body = binary.LittleEndian.AppendUint64(body, inputWord(offset))
	}
	if len(body) == 0 {
		return 1
	}
	return 0
}

func main() {}
