//go:build !linux && !darwin

package server

func machineMemory() int64 { return 0 }
