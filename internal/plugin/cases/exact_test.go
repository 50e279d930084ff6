package cases

import "testing"

func TestARecordedResultIsNoPrefix(t *testing.T) {
	for result, isExact := range map[string]bool{"wait...": true, "wait…": true, `{"a":"wait..."}`: true, "wait... now": false} {
		var want Want
		want.SetResult([]byte(result))
		if (string(want.ResultBase64) == result) != isExact || want.Result+string(want.ResultBase64) != result {
			t.Errorf("%s: got %q and %q", result, want.Result, want.ResultBase64)
		}
	}
}
