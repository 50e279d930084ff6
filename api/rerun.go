package api

// RerunOptions say how a finished job is started again.
type RerunOptions struct {
	From  string  // keep the results of the steps before this one; NAME#2 is the second of that name
	Key   string  // a repeat with this idempotency key returns the job's latest rerun, if that had the key
	Input *[]byte // a corrected input, which needs the role manage; nil: the kept one
}

// RerunPlan says what a rerun of a job would do.
type RerunPlan struct {
	JobRef
	From           string    `json:"rerun_from,omitempty"`
	Kept           []JobStep `json:"kept_steps" nullable:"false"`      // entries of the timeline whose outcomes the new job keeps
	Repeated       []JobStep `json:"repeated_steps" nullable:"false"`  // those that it runs or awaits again
	StartingPoints []string  `json:"starting_points" nullable:"false"` // the valid values of From among the last 100 steps
	LastRerun      *Job      `json:"last_rerun,omitempty"`             // the job's latest rerun, while that is stored
	Warnings       []string  `json:"warnings,omitempty"`               // risks that a person should confirm

	ChildSteps []ChildStep `json:"repeated_child_steps,omitempty"` // the first 1,000 that the repeated children, and theirs, have committed
}

// ChildStep is a step that a child has committed. A child that is no workflow counts as one, of the kind child.
type ChildStep struct {
	JobStep
	Job     JobRef   `json:"child_job"`                   // the child
	Path    []string `json:"child_path" nullable:"false"` // the names of the calls that lead to it
	UndoRan bool     `json:"has_undo_run"`                // an undo step of that child has succeeded, perhaps for this step
}
