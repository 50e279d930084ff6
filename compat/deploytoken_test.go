//go:build compat

package compat

import (
	"net/http"
	"testing"
)

// The token's plugin has the name of a queue, which an older host must not take for its scope.
func TestOlderHostsRejectADeployToken(t *testing.T) {
	eachOf(t, []*build{third, fourth, fifth, sixth}, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		token := "Bearer " + now.run("token create ci --role deploy --plugin web").get("token")
		call, stop := old.serveAPI()
		defer stop()
		for _, route := range [][2]string{
			{"POST", "/v1/plugins/web/versions"},
			{"POST", "/v1/plugins/web/rollback"},
			{"GET", "/v1/plugins"},
			{"GET", "/v1/queues"},
			{"GET", "/v1/queues/web/messages"},
			{"POST", "/v1/queues/web/messages"},
			{"POST", "/v1/queues/web/purge"},
		} {
			if status, body := call(route[0], route[1], "", "Authorization", token); status != http.StatusForbidden {
				t.Errorf("%v: got %d %s", route, status, body)
			}
		}
	})
}
