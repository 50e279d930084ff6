//go:build !wasip1

package parleytest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
)

// Job is a job that a test has started.
type Job struct {
	ID string

	dev  *Dev
	path string
}

// State is a part of the job as the HTTP API shows it.
type State struct {
	Status   string          `json:"status"` // scheduled, queued, running, retrying, waiting, completed, failed or cancelled
	WaitsFor string          `json:"waits_for"`
	Result   json.RawMessage `json:"result"`
	Error    struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	} `json:"error"`
}

// StartJob starts a job with input as JSON. messageType may be empty.
func (d *Dev) StartJob(queue, messageType string, input any) *Job {
	d.t.Helper()
	jobs := "/v1/queues/" + url.PathEscape(queue) + "/jobs"
	var started struct{ ID string }
	d.call(http.MethodPost, jobs, messageType, input, &started)
	return &Job{ID: started.ID, dev: d, path: jobs + "/" + url.PathEscape(started.ID)}
}

// Signal sends a workflow a signal, with value as JSON unless that is nil.
func (j *Job) Signal(name string, value any) {
	j.dev.t.Helper()
	j.dev.call(http.MethodPost, j.path+"/signals/"+url.PathEscape(name), "", value, new(State))
}

// Cancel cancels the job.
func (j *Job) Cancel() {
	j.dev.t.Helper()
	j.dev.call(http.MethodPost, j.path+"/cancel", "", nil, new(State))
}

// State returns the job once nothing more happens without a jump of the clock.
func (j *Job) State() (state State) {
	j.dev.t.Helper()
	j.dev.Advance(0)
	j.dev.call(http.MethodGet, j.path, "", nil, &state)
	return state
}

// Result decodes the result of State into target. It fails the test unless the job has completed.
func (j *Job) Result(target any) {
	j.dev.t.Helper()
	state := j.State()
	if state.Status != "completed" {
		j.dev.t.Fatalf("the job is %s, not completed: %s %s", state.Status, state.WaitsFor, state.Error.Message)
	}
	if err := json.Unmarshal(state.Result, target); err != nil {
		j.dev.t.Fatalf("the job's result %s: %v", state.Result, err)
	}
}

func (d *Dev) call(method, path, messageType string, input, output any) {
	d.t.Helper()
	check := func(err error) {
		if d.t.Helper(); err != nil {
			d.t.Fatalf("%s %s: %v", method, path, err)
		}
	}
	var body []byte
	var err error
	if input != nil {
		body, err = json.Marshal(input)
		check(err)
	}
	request, err := http.NewRequest(method, d.URL+path, bytes.NewReader(body))
	check(err)
	request.Header.Set("Authorization", "Bearer "+d.Token)
	if input != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if messageType != "" {
		request.Header.Set("Parley-Message-Type", messageType)
	}
	response, err := http.DefaultClient.Do(request)
	check(err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	check(err)
	if response.StatusCode >= http.StatusMultipleChoices {
		d.t.Fatalf("%s %s: %s", method, path, body)
	}
	check(json.Unmarshal(body, output))
}
