package main

import (
	"fmt"
	"log"

	"parley/internal/workflow"
)

// fingerprintOf stands for the checksum that a Python worker makes of what a step captures, or of a child's input. Other calls have none.
func fingerprintOf(kind, name string, number int) string {
	if kind != "step" && kind != "undo" && kind != "child" {
		return ""
	}
	return fmt.Sprint(kind, " ", name, " ", number)
}

func addFingerprint(call *workflow.TaskCall, number int) {
	switch fingerprint := fingerprintOf(call.Kind, call.Name, number); {
	case call.Kind == "child":
		call.Cause = fingerprint
	case fingerprint != "":
		call.Data = fingerprint
	}
}

// checkFingerprint ends the worker's host, which breaks rule 4, if a replay gets another fingerprint than the call had.
func checkFingerprint(job string, event *workflow.TaskEvent) {
	if want := fingerprintOf(event.Kind, event.Name, event.Call); event.Data != want {
		log.Fatalf("call %d of job %s has the fingerprint %q, want %q", event.Call, job, event.Data, want)
	}
}
