package drills

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"time"
)

// work polls a queue over HTTP as the worker vm:1, one message at a time, until the drill ends. settle returns the action and its body.
func (s *site) work(queue string, settle func() (action, body string)) {
	base := s.entrance() + "/v1/queues/" + queue
	post := func(path, body string, answer any) {
		request, _ := http.NewRequestWithContext(s.Context(), http.MethodPost, base+path, strings.NewReader(body))
		request.Header = http.Header{"Authorization": {"Bearer " + s.token}, "X-Parley-Worker": {"name=vm:1"}, "Content-Type": {"application/json"}}
		if response, err := http.DefaultClient.Do(request); err == nil { // else the drill sees no effect
			_ = json.NewDecoder(response.Body).Decode(answer)
			_ = response.Body.Close()
		}
	}
	var running sync.WaitGroup
	s.Cleanup(running.Wait)
	running.Go(func() {
		s.await(time.Hour, 100*time.Millisecond, func() bool {
			var got struct {
				Items []struct {
					Token string `json:"lock_token"`
				}
			}
			if post("/receive?one_per_group=true&wait=20s", "", &got); len(got.Items) > 0 {
				action, body := settle()
				post("/locks/"+got.Items[0].Token+"/"+action, body, new(any))
			}
			return s.Context().Err() != nil
		})
	})
}

func complete() (action, body string) { return "complete", "" }

// completeWithAPI blocks while the API does not answer.
func (s *site) completeWithAPI() (action, body string) {
	s.await(time.Hour, 100*time.Millisecond, func() bool { return s.apiStatus.Load() != 0 || s.Context().Err() != nil })
	return complete()
}
