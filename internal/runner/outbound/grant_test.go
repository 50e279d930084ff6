package outbound

import (
	"net/url"
	"strings"
	"testing"
)

func covers(t testing.TB, grant, rawURL string) bool {
	t.Helper()
	g, err := ParseGrant(grant)
	if err != nil {
		t.Fatalf("%s: %v", grant, err)
	}
	u, err := url.Parse(rawURL)
	if err != nil {
		return false
	}
	origin, err := OriginOf(u)
	return err == nil && g.Covers(Grant{Origin: origin})
}

func TestGrantsMatchBySchemeHostAndPort(t *testing.T) {
	for _, c := range []struct {
		grant, url string
		want       bool
	}{
		{"https://api.example.com", "https://api.example.com/v1?x=1", true},
		{"https://api.example.com/", "HTTPS://API.Example.COM.:443", true},
		{"https://api.example.com:443", "https://user:pass@api.example.com", true},
		{"https://api.example.com", "http://api.example.com", false},
		{"https://api.example.com", "https://api.example.com:8443", false},
		{"https://api.example.com", "https://api.example.com.evil.test", false},
		{"https://api.example.com", "https://api.example.com@evil.test", false},
		{"https://api.example.com", "https://evil.test/api.example.com", false},
		{"https://api.example.com", "https://evil.test#api.example.com", false},
		{"https://api.example.com", "https://x.api.example.com", false},
		{"https://kiosk.example.com", "https://\u212Aiosk.example.com", false}, // the Kelvin sign is k in lower case
		{"https://*.example.com", "https://a.b.example.com", true},
		{"https://*.example.com", "https://example.com", false},
		{"https://*.example.com", "https://badexample.com", false},
		{"https://*.example.com", "https://a.example.com:444", false},
		{"http://*.0.0.1", "http://127.0.0.1", false},
		{"http://127.0.0.1:8080", "http://127.0.0.1:8080/x", true},
		{"http://127.0.0.1:8080", "http://[::ffff:127.0.0.1]:8080", true},
		{"http://[::1]", "http://[0:0::1]:80", true},
		{"http://[::1]", "http://[::1%25lo]", false},
	} {
		if got := covers(t, c.grant, c.url); got != c.want {
			t.Errorf("%s covers %s: got %v", c.grant, c.url, got)
		}
	}
}

func TestBadGrantsNameTheRemedy(t *testing.T) {
	for grant, want := range map[string]string{
		"api.example.com":               "http:https://api.example.com",
		"//api.example.com":             "http:https://api.example.com",
		"*":                             "write a scheme and a host",
		"http://*":                      "only in front of a domain",
		"https://api.*.com":             "only in front of a domain",
		"https://api.example.com*":      "only in front of a domain",
		"https://api.example.com/v1":    "write http:https://api.example.com",
		"https://u:p@*.example.com":     "only in front of a domain",
		"https://u:p@api.example.com":   "write http:https://api.example.com",
		"ftp://example.com":             "https:// or http://",
		"https://example.com:0":         "1 to 65535",
		"https://*.10.0.0.1":            "IP address",
		"https://b\u00fccher.example":   "punycode",
		"https://api.example.com?key=1": "no user, path or query",
	} {
		if _, err := ParseGrant(grant); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", grant, err, want)
		}
	}
}

func FuzzParseGrant(f *testing.F) {
	for _, seed := range []string{"https://api.example.com", "http://*.a.b:81/", "http://[::ffff:1.2.3.4]:80", "https://a@b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		g, err := ParseGrant(text)
		if err != nil {
			return
		}
		if again, err := ParseGrant(g.String()); err != nil || again != g {
			t.Fatalf("%q is %+v, and its text %q is %+v, %v", text, g, g, again, err)
		}
	})
}
