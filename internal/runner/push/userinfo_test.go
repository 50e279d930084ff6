package push

import (
	"strings"
	"testing"
)

func TestAPasswordMayHaveWhatBrowsersAccept(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		"p w": "p w", "p^w": "p^w", `"<>[]{|}`: `"<>[]{|}`, "bücher.example": "bücher.example", "100%": "100%", "a%2Fb^%zz": "a/b^%zz", "a@b:c ": "a@b:c ",
	} {
		req, err := requestTo("https://ü ser:"+written+"@bücher.example:8443/a%2Fb|c d?e=f@g h", nil)
		if err != nil {
			t.Errorf("%q: %v", written, err)
			continue
		}
		u := req.URL
		if got, _ := u.User.Password(); got != want || u.User.Username() != "ü ser" || u.Host+u.RequestURI() != "xn--bcher-kva.example:8443/a%2Fb%7Cc%20d?e=f@g%20h" {
			t.Errorf("%q became %s", written, u)
		}
	}
}

func TestAMalformedURLsErrorNamesThePartAndHidesThePassword(t *testing.T) {
	t.Parallel()
	for destination, want := range map[string]string{
		"https://u:hunter2@a b.example/":    "host or port",
		"https://u:hunter2@a.example:x/":    "host or port",
		"https://u:hunter2/x@a.example/":    "in a password",
		"https://u:hunter2\\x@a.example/":   "user or password",
		"https://u:hunter2\n@a.example/":    "user or password",
		"https://u:hunter2^@a.example/100%": "path",
		"https://u:hunter2@a.example/?a\tb": "query",
		"https://u:hunter2@a.example/#%":    "fragment",
		"ht tp://u:hunter2@a.example/":      "https://",
		"://u:hunter2@a.example/":           "https://",
	} {
		if _, err := requestTo(destination, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", destination, err, want)
		}
	}
}
