// Command loader loads a module as a host does. It prints the CPU-seconds up to the first result, and for each further message.
//
//	loader MODULE CACHE
//
// The benchmark builds it in the main module of each release, so it may use only what all of them have.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"syscall"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

const furtherMessages = 20_000

func cpuSeconds() float64 {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for other arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

func main() {
	ctx, began := context.Background(), cpuSeconds()
	wasm, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	plugin, err := guest.Load(ctx, wasm, guest.Options{CacheDir: os.Args[2]})
	if err != nil {
		log.Fatal(err)
	}
	unit := &model.Unit{ID: 1, Messages: []broker.Message{{Kind: broker.KindApp, Body: []byte("{}")}}}
	handle := func() {
		if result := plugin.Run(ctx, &host.Invocation{Queue: "q", Unit: unit, Attempt: 1, Now: time.Now}); result.Settlement.Verdict != model.VerdictCommit {
			log.Fatalf("an attempt did not commit: %+v", result)
		}
	}
	handle()
	first := cpuSeconds()
	for range furtherMessages {
		handle()
	}
	fmt.Println(first-began, (cpuSeconds()-first)/furtherMessages)
}
