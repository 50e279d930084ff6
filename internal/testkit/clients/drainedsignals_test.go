//go:build clients

package clients

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"parley/internal/testkit/redistest"
)

// drainedSignals has several senders start and signal a few ids, whose workflows end whenever they find no signal.
func drainedSignals(j flowJob) {
	const senders, ids = 8, 5
	perSender := 250
	if testing.Short() {
		perSender = 25
	}
	queueOf := func(id int) string { return fmt.Sprint("digests-", j.queue, "-", id) }
	for id := range ids {
		j.api("POST /v1/apply", fmt.Sprintf("queues: [{name: %s}]", queueOf(id)), nil)
	}
	var sending sync.WaitGroup
	for sender := range senders {
		sending.Go(func() {
			for n := range perSender {
				line := fmt.Sprintf("POST /v1/queues/%s/jobs/%s/signals/add/start", j.queue, url.PathEscape(fmt.Sprint(j.id, n%ids)))
				request := j.host.Request(line, text(object{"input": queueOf(n % ids), "value": fmt.Sprint(sender, "/", n)}))
				request.Header.Set("Parley-Message-Type", "digest")
				response, err := http.DefaultClient.Do(request)
				if err != nil {
					j.t.Error(err)
					return
				}
				answer, _ := io.ReadAll(response.Body)
				if _ = response.Body.Close(); response.StatusCode >= 300 {
					j.t.Errorf("%s: %s", line, answer)
				}
			}
		})
	}
	sending.Wait()
	for id := range ids {
		j.awaitLastJob(fmt.Sprint(j.id, id))
		var page struct{ Items []struct{ Body string } }
		j.api("GET /v1/queues/"+queueOf(id)+"/messages?limit=1000", "", &page)
		got, want := make([][]string, senders), make([][]string, senders)
		for _, digest := range page.Items {
			for item := range strings.FieldsSeq(digest.Body) {
				got[item[0]-'0'] = append(got[item[0]-'0'], item)
			}
		}
		for sender := range senders {
			for n := id; n < perSender; n += ids {
				want[sender] = append(want[sender], fmt.Sprint(sender, "/", n))
			}
		}
		j.equal("the signals of each sender", got, want)
	}
}

// awaitLastJob returns once the id has no unfinished job. A job that hands signals over starts the next one as it ends.
func (j flowJob) awaitLastJob(id string) {
	redistest.Eventually(j.t, id+" to be free", func() bool {
		var state flowState
		j.api("GET …/jobs/"+url.PathEscape(id), "", &state)
		return state.Status == "completed"
	})
}
