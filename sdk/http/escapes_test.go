package http_test

import (
	"net/http"
	"slices"
	"testing"

	"parley/sdk"
)

func TestEscapesSurviveRedirects(t *testing.T) {
	locations := []string{"../c%2Fd/e", "/f|g/h%2Fi", "https://b.test/j%2Fk|l?m=%2F"}
	fake := sdk.Fake{Messages: []sdk.FakeMessage{{}}, HTTP: func(sdk.Request) (*sdk.Response, error) {
		if len(locations) == 0 {
			return &sdk.Response{Status: 200}, nil
		}
		next := locations[0]
		locations = locations[1:]
		return &sdk.Response{Status: 302, Header: sdk.Header{"Location": {next}}}, nil
	}}
	var got []string
	for _, call := range fake.Run(func(*sdk.Unit) error {
		_, err := http.Get("https://a.test/sso|42/a%2Fb/files/x")
		return err
	}).Calls {
		got = append(got, call.URL)
	}
	want := []string{"https://a.test/sso%7C42/a%2Fb/files/x", "https://a.test/sso%7C42/a%2Fb/c%2Fd/e", "https://a.test/f%7Cg/h%2Fi", "https://b.test/j%2Fk%7Cl?m=%2F"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
