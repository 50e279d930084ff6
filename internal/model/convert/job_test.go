package convert

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestAJobsDataKeepsItsForm(t *testing.T) {
	deep := strings.Repeat("[", 101) + strings.Repeat("]", 101)
	quotedBrackets := `["\"` + strings.Repeat("[", 200) + `"]`
	for data, want := range map[string]string{
		`{"n": 12345678901234567890.10}`: `"result":{"n":12345678901234567890.10},"error"`,
		"done":                           `"result":"done","error"`,
		"":                               `"result":"","error"`,
		"1 2":                            `"result":"1 2","error"`,
		"\"\xff\"":                       `"result":null,"result_base64":"Iv8i"`,
		deep:                             `"result":"` + deep + `"`,
		quotedBrackets:                   `"result":` + quotedBrackets,
	} {
		text, err := json.Marshal(Job("q", &broker.Job{Result: append([]byte{}, data...)}))
		if err != nil || !strings.Contains(string(text), want) || !strings.Contains(string(text), `"progress":null,"result"`) {
			t.Errorf("%q: got %s, %v; want %s", data, text, err, want)
		}
	}
}

func TestOnlyACompletedJobHasAResultToDecode(t *testing.T) {
	for _, status := range model.JobStatuses() {
		job, n := Job("q", &broker.Job{Status: status, Result: []byte("7")}), 0
		err := job.DecodeResult(&n)
		if completed := status == broker.JobCompleted; completed != (n == 7) || completed == errors.Is(err, broker.ErrJobStatus) {
			t.Errorf("%s: got %d, %v", status, n, err)
		}
	}
}
