package api

import (
	"time"

	"parley/broker"
)

// JobOutput is one event of a job's output.
type JobOutput struct {
	Type     broker.OutputType `json:"type" enum:"attempt,chunk,discard,truncated,reset,end"`
	Position string            `json:"position"`          // resumes after this event
	Attempt  int               `json:"attempt,omitempty"` // counts the attempts that wrote, over all steps

	Text   string           `json:"text"`                  // of a chunk, else empty. In Go it has the exact bytes
	Base64 []byte           `json:"text_base64,omitempty"` // only if the chunk is not UTF-8
	Step   string           `json:"step,omitempty"`        // of an attempt in a workflow
	Reason string           `json:"reason,omitempty" enum:"limit,quota,memory,lost"`
	Status broker.JobStatus `json:"status,omitempty" enum:"completed,failed,cancelled"`
}

// JobOutputRequest reads a job's output.
type JobOutputRequest struct {
	JobRef
	After string        // a position; default: the start
	Wait  time.Duration // for an event, if there is none
	Owner string        // if set, only a job with this SendOptions.JobOwner is found
}

// JobOutputPage is a part of a job's output.
type JobOutputPage struct {
	Events   []JobOutput `json:"items" nullable:"false"`
	Position string      `json:"position"` // resumes after this page, also an empty one
	More     bool        `json:"has_more"` // further events are stored
}
