package program

// JobRequest is a signal that an action stages, or a cancel if it has no name.
type JobRequest struct {
	Queue, Job  string
	Name, Value string `json:",omitempty"`
}

// Jobs stages signals and cancels, and appends output. Only native handlers have it.
type Jobs struct {
	Signal func(queue, id, name string, value []byte) error
	Cancel func(queue, id string) error
	Output func(chunk []byte) error // nil: the run has none
}

func (r *JobRequest) stage(jobs Jobs) error {
	if r.Name == "" {
		return jobs.Cancel(r.Queue, r.Job)
	}
	return jobs.Signal(r.Queue, r.Job, r.Name, Encode(r.Value))
}
