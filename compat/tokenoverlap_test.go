//go:build compat

package compat

import (
	"net/http"
	"testing"
)

func TestATokenKeepsBothSecretsAndItsJobsInItsOverlap(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		address := freeAddress(t)
		config := "host: {api: {listen: '" + address + "'}}\nqueues: [{name: reports, jobs: {}}]"
		wantStatus := func(secret, job string, want int) {
			t.Helper()
			request, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+address+"/v1/queues/reports/jobs/"+job, nil)
			check(t, err)
			request.Header.Set("Authorization", "Bearer "+secret)
			response, err := http.DefaultClient.Do(request)
			check(t, err)
			check(t, response.Body.Close())
			if response.StatusCode != want {
				t.Errorf("job %s: got %d, want %d", job, response.StatusCode, want)
			}
		}
		stop := old.serve(config)
		sender := old.through(address, "shop --role send")
		sender.run("job start reports --body x --id sales")
		rotated := old.run("token rotate shop --overlap 1h").get("token")
		stop()

		wantSame := old.record("token list")
		now.migrate()
		wantSame(now)
		stop = now.serve(config)
		wantStatus(sender.token, "sales", http.StatusOK)
		wantStatus(rotated, "sales", http.StatusOK)
		wantStatus(now.run("token create other --role send").get("token"), "sales", http.StatusNotFound)
		stop()

		latest := now.run("token rotate shop --overlap 0s").get("token")
		defer now.serve(config)()
		wantStatus(sender.token, "sales", http.StatusUnauthorized)
		wantStatus(latest, "sales", http.StatusOK)
	})
}
