//go:build sdks

package hosttest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/compiled"
)

const slowCaller = `
	import { workflow } from "parley";
	export default workflow(async (w, { url, size, timeout }) => {
		const put = async () => (await fetch(url, { method: "PUT", body: new Uint8Array(size) })).text();
		return await w.step("call", put, { attempts: 1, timeout });
	});`

// slowServer returns the URL of a server that answers with the number of the request, once serve has returned.
func slowServer(t *testing.T, serve func(r *http.Request, number int)) string {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number := int(requests.Add(1))
		serve(r, number)
		_, _ = fmt.Fprint(w, number)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestTypeScriptStepsAndPushesOutlastTheDefaultTimeout(t *testing.T) {
	x := newRig(t)
	answerLate := func(*http.Request, int) { <-time.After(13 * time.Second) }
	api, receiver := slowServer(t, answerLate), slowServer(t, answerLate)
	storage := slowServer(t, func(r *http.Request, _ int) {
		for err := error(nil); err == nil; <-time.After(100 * time.Millisecond) {
			_, err = io.CopyN(io.Discard, r.Body, 20<<10)
		}
	})
	hung := slowServer(t, func(r *http.Request, number int) {
		if number <= 2 { // the second ends at the step's timeout
			<-r.Context().Done()
		}
	})
	source := t.TempDir()
	x.check(os.WriteFile(filepath.Join(source, "handler.js"), []byte(slowCaller), 0o600))
	x.config += fmt.Sprintf(`host: {cache: %q}
plugins:
  - {name: p, queue: in, source: %q, capabilities: ["http:%s", "http:%s", "http:%s"]}
  - {name: push, queue: kids, push: {url: %q}}`, compiled.Dir(), source, api, storage, hung, receiver)
	x.host()
	x.start("api", fmt.Sprintf(`{"url": %q}`, api))
	x.start("upload", fmt.Sprintf(`{"url": %q, "size": 5000000}`, storage))
	x.start("hung", fmt.Sprintf(`{"url": %q, "timeout": 13000}`, hung))
	_, err := x.Send(x.ctx, "kids", broker.Outgoing{MessageID: "pushed"})
	x.check(err)
	x.await("api", `completed: "2"`)
	x.await("upload", `completed: "1"`)
	x.await("hung", `completed: "3"`)
	x.eventually("the second push to succeed", func() bool {
		job, err := x.Job(x.ctx, "kids", "pushed", "")
		return err == nil && string(job.Result) == "2"
	})
}
