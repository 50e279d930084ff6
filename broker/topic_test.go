package broker

import "testing"

// TestSubscriptionPaths: the middle is read in any case (EN-2), and belongs to no other name.
func TestSubscriptionPaths(t *testing.T) {
	for path, want := range map[string]Path{
		"a/b/subscriptions/s":                          {Entity: "a/b/Subscriptions/s"},
		"t/SUBSCRIPTIONS/s/$deadletterqueue":           {Entity: "t/Subscriptions/s", Sub: SubDeadLetter},
		"t/Subscriptions/s/$transfer/$deadletterqueue": {Entity: "t/Subscriptions/s", Sub: SubTransfer},
		"subscriptions/s":                              {Entity: "subscriptions/s"},
		"/subscriptions/s":                             {Entity: "/subscriptions/s"},
		"t/subscriptions":                              {Entity: "t/subscriptions"},
	} {
		if got := ParsePath(path); got != want {
			t.Errorf("%s is %+v, want %+v", path, got, want)
		}
	}
}
