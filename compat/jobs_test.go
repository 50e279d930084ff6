//go:build compat

package compat

import (
	"strconv"
	"strings"
)

func jobs(w cli) func(cli) {
	w.apply("queues: [{name: jobs, jobs: {}, lock_duration: 5m, retry: {initial: 1h, max: 1h}}]")
	receive := func(c cli) string { return c.run("receive jobs --settle none").get("lock_token") }
	tokens := map[string]string{}
	for _, id := range []string{"completed", "failed", "retrying", "running", "cancelling"} {
		w.run("job start jobs --body x --id", id)
		tokens[id] = receive(w)
	}
	w.run("settle jobs", tokens["completed"], "complete", "--result", `{"rows":42}`)
	w.run("settle jobs", tokens["failed"], "dead-letter", "--reason", "Hopeless")
	w.run("settle jobs", tokens["retrying"], "abandon")
	w.run("settle jobs", tokens["running"], "renew", "--progress", `{"page":7}`)
	w.run("job cancel jobs cancelling")
	w.run("job start jobs --id queued --body x")
	w.run("job start jobs --id debounced --body first --debounce 1h")
	return func(r cli) {
		r.want("job list jobs", "status", "scheduled queued running running retrying failed completed")
		r.want("job show jobs completed", "result.rows", "42")
		r.want("job show jobs completed", "is_input_kept", strconv.FormatBool(w.build != fourth))
		r.want("job show jobs queued", "input", "x")
		r.want("job show jobs running", "progress.page", "7")
		r.want("job start jobs --id queued --body again", "duplicate", "true")
		r.wantFailure("JobCancelled", "settle jobs", tokens["cancelling"], "complete")
		r.run("settle jobs", tokens["running"], "complete", "--result", `{"rows":1}`)
		r.run("job retry jobs failed")
		r.run("job retry jobs retrying")
		r.run("job start jobs --id debounced --body second --debounce 1ms")
		var bodies []string
		for range 4 {
			bodies = append(bodies, r.run("receive jobs --wait 1m").get("body"))
		}
		if got := strings.Join(bodies, " "); strings.Count(got, "x") != 3 || !strings.Contains(got, "second") {
			r.t.Errorf("%s received %q", r.build.name, got)
		}
		r.want("job list jobs", "status", "completed completed cancelled completed completed completed completed")
	}
}

func runtimeSchedules(w cli) func(cli) {
	w.run("schedule set tick --queue q --body tock --prop tenant=17 --cron", "* * * * * *")
	w.run("schedule set yearly --queue q --cron @yearly --time-zone Europe/Stockholm")
	w.run("schedule pause yearly")
	return func(r cli) {
		r.want("receive q --wait 1m", "properties.tenant", "17")
		r.run("schedule delete tick")
		r.run("schedule set yearly --queue home --cron @yearly --time-zone Europe/Stockholm")
		r.want("schedule list", "queue", "home")
		r.want("schedule list", "paused", "true")
	}
}
