package server

import "testing"

func TestWhoListensWhere(t *testing.T) {
	for _, tc := range []struct {
		a, b string
		want bool
	}{
		{":9465", ":9465", true},
		{":9465", "127.0.0.1:9465", true},
		{"0.0.0.0:9465", "[::1]:9465", true},
		{"127.0.0.1:9465", "localhost:9465", true},
		{"127.0.0.1:9465", ":9465", false},
		{"127.0.0.1:9465", "127.0.0.2:9465", false},
		{":9465", ":9464", false},
		{":0", ":0", false},
		{":9465", "", false},
	} {
		if got := covers(tc.a, tc.b); got != tc.want {
			t.Errorf("who listens on %q is reached at %q: got %v", tc.a, tc.b, got)
		}
	}
}
