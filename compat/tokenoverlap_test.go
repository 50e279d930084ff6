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
		for name, hosts := range map[string][2]cli{"up": {old, now}, "down": {now, old}} {
			before, after := hosts[0], hosts[1]
			stop := before.serve(config)
			sender := before.through(address, name+" --role send")
			sender.run("job start reports --body x --id", name)
			rotated := before.run("token rotate --overlap 1h", name).get("token")
			stop()

			after.wantAllOf(before, "token list")
			stop = after.serve(config)
			wantStatus(sender.token, name, http.StatusOK)
			wantStatus(rotated, name, http.StatusOK)
			wantStatus(after.run("token create --role send", name+"-other").get("token"), name, http.StatusNotFound)
			stop()

			last := after.run("token rotate --overlap 0s", name).get("token")
			stop = after.serve(config)
			wantStatus(sender.token, name, http.StatusUnauthorized)
			wantStatus(last, name, http.StatusOK)
			stop()
		}
	})
}
