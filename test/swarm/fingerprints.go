package main

import (
	"fmt"
	"log"
	"strings"

	"parley/internal/workflow"
	"parley/sdk/abi"
)

// fingerprintOf stands for the checksum that a Python worker makes of what a step captures, or of a child's input. Other calls have none.
func fingerprintOf(kind, name string, number int, isCorrected bool) string {
	if kind != "step" && kind != "undo" && kind != "child" || strings.HasPrefix(name, abi.DialogPrefix) {
		return ""
	}
	return fmt.Sprint(kind, " ", name, " ", number, " ", isCorrected)
}

func addFingerprint(call *workflow.TaskCall, number int, isCorrected bool) {
	switch fingerprint := fingerprintOf(call.Kind, call.Name, number, isCorrected); {
	case call.Kind == "child":
		call.Cause = fingerprint
	case fingerprint != "":
		call.Data = fingerprint
	}
}

// checkFingerprint ends the worker's host, which breaks rule 4, if a replay gets another fingerprint than the call had.
// A rerun with a corrected input must drop those of the calls that it keeps, since they captured the old input.
func checkFingerprint(job string, event *workflow.TaskEvent, isCorrected bool) {
	wasDropped := isCorrected && event.Data == ""
	if want := fingerprintOf(event.Kind, event.Name, event.Call, isCorrected); event.Data != want && !wasDropped {
		log.Fatalf("call %d of job %s has the fingerprint %q, want %q", event.Call, job, event.Data, want)
	}
}
