package push

import (
	"io"
	"net/http"
	"strconv"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestStatusesOfRealReceivers(t *testing.T) {
	t.Parallel()
	p, _ := pusher(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, _ := strconv.Atoi(string(body))
		w.WriteHeader(status)
	})
	for want, statuses := range map[model.Verdict][]int{
		model.VerdictPostpone: {409, 520, 521, 522, 523, 524, 525, 526, 530}, model.VerdictDeadLetter: {410}, model.VerdictRollback: {404, 501, 529},
	} {
		for _, status := range statuses {
			if s := p.Run(t.Context(), invocation(broker.Message{Body: []byte(strconv.Itoa(status))})).Settlement; s.Verdict != want {
				t.Errorf("%d: got the verdict %d, want %d", status, s.Verdict, want)
			}
		}
	}
}
