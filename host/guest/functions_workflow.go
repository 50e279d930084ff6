package guest

import (
	"parley/internal/workflow"
	"parley/sdk/abi"
)

// Suspended workflows may take these fractions of an instance's free memory, and their journals of its ordinaryMemory. The rest is for a step, and for a
// garbage collector that doubles the heap.
const (
	suspendedMemoryShare  = 4
	suspendedJournalShare = 16
	suspendedRecordBytes  = 512 // the host's record of one
)

// shedWorkflows has the guest drop some suspended workflows when its memory has grown beyond their share. Memory never shrinks, and grows on until
// the guest collects its garbage, so only growth by another quarter drops more.
func (in *instance) shedWorkflows() {
	switch size := in.memory.counted; {
	case in.workflows == nil:
	case in.shedAtMemory == 0:
		in.shedAtMemory = size + max(in.plugin.opts.ordinaryMemory()-size, 0)/suspendedMemoryShare
	case size > in.shedAtMemory:
		in.shedAtMemory = size + size/4
		in.workflows.Shed()
	}
}

// stepOnly names the effects of the functions that a workflow may call only inside a step.
var stepOnly = map[string]string{
	"http_start": workflow.HTTPCall, "sql_run": workflow.SQL, "queue_send": "a send", "topic_publish": "a send", "queue_peek": workflow.Peek,
	"state_get": workflow.StateRead, "state_put": "a write of state", "state_delete": "a write of state", "job_result": "a write of the job's result",
	"dialog_begin": "a dialog call", "dialog_send": "a dialog call", "dialog_end": "a dialog call", "dialog_end_error": "a dialog call",
	"dialog_move": "a dialog call", "timer_after": "a dialog call", "timer_cron": "a dialog call", "timer_cancel": "a dialog call",
	"conversation_end": "a dialog call", "queue_enable": "a change of a queue", "message_dead_letter": "a dead letter", "message_defer": "a deferral",
	"job_signal": "a signal to a job", "job_cancel": "a cancel of a job", "message_retry": "a retry",
}

// insideStep wraps a function that has the named effect.
func insideStep(f function, effect string) function {
	return func(in *instance, a args) int64 {
		if err := in.inv.Workflow.CheckEffect(effect); err != nil {
			return in.refuse(err)
		}
		return f(in, a)
	}
}

// replaying reports whether the guest's output repeats that of an earlier delivery.
func (t *attempt) replaying() bool { return t.handling() && t.inv.Workflow.Replaying() }

// workflowNext returns the next instruction. One that does not fit the buffer is kept for the next call.
func workflowNext(in *instance, a args) int64 {
	buf := a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.inv.Workflow == nil:
		return int64(abi.ErrNoJob)
	case in.workflows == nil:
		in.workflows = workflow.NewFunctions(int(in.plugin.opts.ordinaryMemory()/suspendedJournalShare), suspendedRecordBytes)
	}
	if in.instruction == nil {
		next, err := in.inv.Workflow.Next(in.workflows)
		if err == nil && next.Kind == abi.NextRun {
			err = in.limitStep()
		}
		if err != nil {
			return in.refuse(err)
		}
		if next.Kind == 0 {
			return 0
		}
		in.instruction = next.Append(nil)
	}
	n := fill(in, buf, in.instruction)
	if n <= int64(len(buf)) {
		in.instruction = nil
	}
	return n
}

// limitStep ends the attempt at the timeout of the step that begins. If the timeout fires after the step has returned, the step still
// commits.
func (in *instance) limitStep() error {
	timeout, err := in.inv.Workflow.StepTimeout(in.plugin.opts.Limits.Time, "the plugin's limits.time")
	if timeout > 0 {
		in.lazy.end()
		in.stepTimeout, in.deadline = timeout, min(in.deadline, mono()+int64(timeout))
	}
	return err
}

// workflowDo passes on a command of the workflow.
func workflowDo(in *instance, a args) int64 {
	command := abi.Command{Kind: a.u32(), Name: a.name(), Queue: a.name()}
	switch command.Kind {
	case abi.DoThrow, abi.DoCause, abi.DoInvalid, abi.DoInvalidValue:
		command.Data = []byte(a.text())
	default:
		command.Data = a.view()
	}
	command.Number = a.i64()
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.inv.Workflow == nil:
		return int64(abi.ErrNoJob)
	case command.Kind == abi.DoChild && in.deny(ToQueue, command.Queue):
		return int64(abi.ErrDenied)
	}
	if service, isDialog := workflow.DialogService(command); isDialog && in.deny(ToService, service) {
		return int64(abi.ErrDenied)
	}
	in.held.journal += len(command.Data)
	in.holdRecords(0)
	n, err := in.inv.Workflow.Do(command, in.effects)
	if err != nil {
		return in.refuse(err)
	}
	return int64(n)
}
