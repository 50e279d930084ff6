package cause

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"
)

type base struct{ Code int }

type richError struct {
	base
	ID      int64  `json:"id,string"`
	Skipped string `json:"-"`
	At      *time.Time
	Value   any
}

func (*richError) Error() string { return "rich" }

type decoded struct {
	Name, Code string
	Details    map[string]any
}

func decode(t *testing.T, err error) (got decoded) {
	t.Helper()
	if bad := json.Unmarshal([]byte(Encode(err)), &got); bad != nil {
		t.Fatalf("%s: %v", Encode(err), bad)
	}
	return got
}

func TestDetailsAreThoseOfEncodingJSON(t *testing.T) {
	for _, value := range []any{nil, "\"\\\n\x00é\xff,", true, uint8(1), float32(0.1), []byte("a"), []int{}, map[string][]base{"a": {{1}, {2}}}} {
		err := &richError{base{402}, 7, "x", new(time.Unix(1, 0)), value}
		want := decoded{Name: "richError", Code: "402"}
		text, _ := json.Marshal(err)
		_ = json.Unmarshal(text, &want.Details)
		if got := decode(t, errors.Join(fmt.Errorf("wrapped: %w", err))); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestABadFieldCostsNoOther(t *testing.T) {
	cycle := &richError{}
	cycle.Value = cycle
	for i, value := range []any{math.NaN(), func() {}, cycle, []string{strings.Repeat("x", maxDetails)}} {
		if got := decode(t, &richError{Value: value}).Details; fmt.Sprint(got) != "map[At:<nil> Code:0 id:0]" {
			t.Errorf("value %d: got %v", i, got)
		}
	}
}
