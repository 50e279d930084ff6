package main

import (
	"fmt"
	"os"

	"parley/sdk"
)

// sandboxFault describes what is wrong with the attempt's files, arguments or environment, or returns "". Call it once in each attempt.
func sandboxFault(u *sdk.Unit) string {
	if u.Config("files") != "true" {
		return ""
	}
	leftovers, listErr := os.ReadDir("/tmp")
	writeErr := os.WriteFile("/tmp/scratch", make([]byte, 1024), 0o600)
	packedVersion, _ := os.ReadFile("version")
	got := fmt.Sprintln(len(leftovers), listErr, writeErr, string(packedVersion), os.Args[1:], os.Environ())
	want := fmt.Sprintln(0, nil, nil, version, []string{"--swarm"}, []string{"KEY=swarm secret", "MODE=swarm"})
	if got == want {
		return ""
	}
	return fmt.Sprintf("got %q, want %q", got, want)
}
