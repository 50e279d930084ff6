//go:build clients

package clients

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/testkit/redistest"
)

// crashingJobs is the scenario in which those of 200 jobs kill their worker, which is then restarted.
func crashingJobs(crashing ...int) func(*session) {
	return func(s *session) {
		s.define("jobs: {}, lock_duration: 2s")
		var batch []any
		var culprits []string
		for i := range 200 {
			job := object{"body": i, "id": fmt.Sprint("job", i)}
			if slices.Contains(crashing, i) {
				job["properties"], culprits = object{"do": "crash"}, append(culprits, text(job["id"]))
			}
			batch = append(batch, job)
		}
		s.do("send_batch", object{"body": batch})
		isEmpty := func() bool { return s.stored("messages", "sequence_number") == "" }
		for !isEmpty() {
			worker := s.withOwnDriver()
			worker.begin("work", object{"options": object{"concurrency": 20}, "ms": 100})
			redistest.Eventually(s.t, "a crash or an empty queue", func() bool {
				select {
				case <-worker.driver.exited:
					return true
				default:
					return isEmpty()
				}
			})
		}
		s.equal("dead letters", slices.Sorted(strings.FieldsSeq(s.stored("deadletters", "message_id"))), culprits)
		s.contains("dead letters", s.stored("deadletters", "description"), "again after it was set apart")
	}
}
