package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"time"

	"parley/test/swarm/internal/program"
)

const uploaded verb = "get the whole upload of" // an attempt; it is rejected if its bytes are wrong

// streamedBytes is the size above which a host sends a body as it is read.
const streamedBytes = 1 << 20

// uploads reports whether the queue's plugin may call the upload server.
func uploads(p *plan, e *entity) bool {
	return p.has["uploads"] && e.is(anyJobQueue) && runsModule(p, e)
}

// uploadingQueues leaves out the queue whose programs may not send to another node.
func (p *plan) uploadingQueues() []*entity {
	return slices.DeleteFunc(p.all(worker), func(q *entity) bool { return !uploads(p, q) || q == p.queueApart() })
}

func (p *plan) drawUpload(d dice, q *entity) *scene {
	c := p.drawOneActionJob(d, q, nil)
	_, action := lastAction(c.messages[0].Program)
	action.Upload = d.between(streamedBytes+1, 3*streamedBytes)
	return sceneOf(c)
}

// serveUploads returns the URL of a server that pauses in each body, so that faults meet uploads that are under way.
func (w *world) serveUploads() string {
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		e := event{verb: uploaded, subject: query.Get("attempt"), begin: time.Now()}
		w.sleep(300 * time.Millisecond)
		got, err := io.ReadAll(r.Body)
		if err != nil { // its attempt was cut off
			out.WriteHeader(http.StatusBadRequest)
			return
		}
		size, _ := strconv.Atoi(query.Get("size")) // without it, the bodies differ
		if want, _ := io.ReadAll(program.UploadBody(e.subject, size)); !bytes.Equal(got, want) {
			e.answer, e.detail = rejected, strconv.Itoa(len(got))+" of "+query.Get("size")+" bytes"
		}
		w.history.add(e)
	}))
	w.t.Cleanup(server.Close)
	return server.URL
}

// checkUploads checks that no damaged body ended as if it were whole, also in an attempt that did not commit.
func (c *checker) checkUploads() {
	for _, e := range c.every(uploaded) {
		if e.answer == rejected {
			c.fail(1, "the upload of attempt %s ended normally with %s, which are not those that it wrote", e.subject, e.detail)
		}
	}
}
