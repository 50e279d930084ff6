package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"time"

	"parley/test/swarm/internal/program"
)

const failedExternally verb = "fail"

func (w *world) programIn(body []byte) (p program.Program) {
	if err := json.Unmarshal(body, &p); err != nil || p.Action == nil {
		w.t.Fatalf("an external consumer got the body %.80q", body)
	}
	return p
}

// attemptExternally runs a program outside any host. Only the history shows what it did.
func (w *world) attemptExternally(body []byte) (mark program.Mark, err error) {
	p := w.programIn(body)
	w.sleep(millis(p.Action.Millis))
	switch failures := len(w.find(failedExternally, p.ID)); {
	case failures < p.Action.Fail:
		err = program.ErrFailed
	case failures == p.Action.Fail && p.Action.Reject:
		err = program.ErrRejected
	default:
		return program.Mark{Program: p.ID, From: p.From, Attempt: newAttempt(), At: time.Now().UnixMicro()}, nil
	}
	w.history.add(event{verb: failedExternally, subject: p.ID, begin: time.Now()})
	return mark, err
}

// servePush returns the URL of a server for push plugins. It never learns whether its answer was committed.
func (w *world) servePush() string {
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		begin := time.Now()
		body, err := io.ReadAll(r.Body)
		if err != nil { // the host was killed
			return
		}
		w.guard(func() {
			switch mark, err := w.attemptExternally(body); err {
			case program.ErrFailed:
				out.WriteHeader(http.StatusInternalServerError)
			case program.ErrRejected:
				out.WriteHeader(http.StatusGone)
			default:
				w.history.add(event{verb: completed, subject: mark.Program, begin: begin, answer: unknown, mark: &mark, detail: mark.Attempt})
				_, _ = out.Write(program.Encode(mark))
			}
		})
	}))
	w.t.Cleanup(server.Close)
	return server.URL
}
