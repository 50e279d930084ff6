package config

import (
	"testing"
	"time"

	"parley/internal/model/filter"
)

func TestAParameterMayBeAnyTimestamp(t *testing.T) {
	end := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	selects := func(parameter, sql string, at filter.Value) bool {
		t.Helper()
		f := loadIn(t, "", "topics:\n- name: t\n  subscriptions:\n  - name: s\n    rules:\n    - name: r\n      sql: "+sql+"\n      parameters:\n        grace: 5m\n        end: "+parameter+"\n")
		rule, err := filter.Compile(f.Topics[0].Subscriptions[0].Rules[0].rule())
		if err != nil {
			t.Fatal(err)
		}
		var m filter.Message
		m.Set("at", at)
		verdict, err := rule.Filter.Evaluate(&m)
		return err == nil && verdict == filter.True
	}
	for _, variant := range []string{"2030-01-01T00:00:00Z", "2030-01-01 00:00:00Z", "2030-01-01t00:00:00z", "2030-01-01 01:00:00+01", "2030-01-01 00:00 UTC"} {
		for sql, want := range map[string]bool{"at = @end": true, "at IN (@end)": true, "at < @end": false, "at >= @end": true, "at < @end + @grace": true} {
			if got := selects(variant, sql, filter.Time(end)); got != want {
				t.Errorf("%s with %s is %v", sql, variant, got)
			}
		}
	}
	const spaced = "2030-01-01 00:00:00Z"
	if !selects(spaced, "at = @end", filter.String(spaced)) || !selects(spaced, "at < @end", filter.String("2029")) {
		t.Error("a string is no longer compared with the parameter's text")
	}
	if selects(`"`+spaced+`"`, "at = @end", filter.Time(end)) {
		t.Error("a string in quotes became a timestamp")
	}
	for value, want := range map[string]string{spaced: "compared with the string", `"` + spaced + `"`: ""} {
		_, err := Parse("f.yaml", []byte(rule("correlation: {at: "+value+"}")))
		wantRejection(t, value, err, want)
	}
}
