package cases

import (
	"testing"

	"parley/internal/runner/outbound"
)

func TestACaseListsAURLAsTheHandlerWroteIt(t *testing.T) {
	t.Parallel()
	const written = "https://a.test/sso|42/a%2Fb?name=Müller&tags=a|b"
	req, err := outbound.NewRequest("", written, nil)
	if err != nil {
		t.Fatal(err)
	}
	for listed, want := range map[string]bool{written: true, req.URL.String(): true, "https://a.test/sso|42/…": true, "https://a.test/sso|42/a/b…": false} {
		if matchesURL(listed, req.URL.String()) != want {
			t.Errorf("%s matches: %v", listed, !want)
		}
	}
}
