//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// through returns the command line of the same build that works through a host's API, with a new token.
func (c cli) through(address, tokenArguments string) cli {
	c.token = c.run("token create " + tokenArguments).get("token")
	c.remote = "http://" + address
	return c
}

// TestRemoteCommandsOfTheLastRelease has a command of each family.
func TestRemoteCommandsOfTheLastRelease(t *testing.T) {
	eachOf(t, since(last), func(t *testing.T, release *build) {
		_, now := pair(t, release)
		address := freeAddress(t)
		defer now.serve(fmt.Sprintf("host: {api: {listen: %q}}", address))()
		remote := now.through(address, "ops --role manage").as(release)
		remote.apply("queues: [{name: mails}, {name: reports, jobs: {}}]\ntopics: [{name: news, subscriptions: [{name: all}]}]")
		remoteMessages(remote, now)
		remoteJobs(remote, now)
		remote.run("schedule set yearly --cron @yearly --queue mails --body tick")
		remote.run("schedule run yearly")
		now.await("peek mails", "body", "tick")
		remote.record("schedule list", "job show reports sales", "peek mails")(now)
		remote.want("events --type queue_disabled", "queue", "mails")
		for _, line := range []string{"queue list", "queue memory", "subscription list", "workers", "bulk list", "schedule delete yearly", "queue delete mails --yes"} {
			remote.run(line)
		}
		remote.wantFailure("MessagingEntityNotFound", "queue show mails -o json")
		now.through(address, "viewer --role read").as(release).wantFailure("Forbidden", "queue purge reports --yes -o json")
		now.run("audit")
	})
}

func remoteMessages(remote, now cli) {
	remote.run("send mails --body first --prop tenant=acme")
	remote.run("send mails --from-ndjson", remote.file(`{"body":"second"}`))
	now.run("receive mails --max 2 --settle dead-letter")
	remote.want("deadletter list mails", "body", "first second")
	remote.want("deadletter show mails 1", "properties.tenant", "acme")
	remote.run("deadletter resubmit mails 1")
	remote.run("deadletter resubmit mails --all --yes")
	remote.want("peek mails", "body", "first second")
	remote.run("message edit mails 4 --body edited")
	now.want("peek mails", "body", "first edited")
	remote.run("queue disable mails")
	remote.run("queue enable mails")
	remote.run("queue purge mails --yes")
	remote.want("queue show mails", "counts.ready", "0")
}

func remoteJobs(remote, now cli) {
	remote.run(`job start reports --id sales --body {"city":"Lund"}`)
	now.run("receive reports --settle dead-letter")
	remote.run("job retry reports sales")
	now.finishReport("page one")
	remote.want("job wait reports sales", "result.rows", "42")
	remote.want("job list reports --search lund", "id", "sales")
	remote.want("job output reports sales", "text", " page one ")
	remote.run("job rerun reports sales --yes")
	remote.want("job cancel reports sales", "status", "cancelled")
}

// TestRemoteWorkflowCommandsOfTheLastRelease includes those that replay a journal on the host.
func TestRemoteWorkflowCommandsOfTheLastRelease(t *testing.T) {
	eachOf(t, since(last), func(t *testing.T, release *build) {
		_, now := pair(t, release)
		module, address := need(t, release.workflowPlugin), freeAddress(t)
		defer now.serveWorkflows(module)()
		defer now.serve(fmt.Sprintf("host: {cache: %q, api: {listen: %q}}", oldestSelected(releases).codeCache(t), address))()
		remote := now.through(address, "ops --role manage").as(release)
		remote.run(`job start flows --id order --body {"role":"slow","n":1}`)
		remote.await("job show flows order", "status", "waiting")
		remote.run("plugin deploy flows --wait 2m --file", withAnotherDigest(t, module, 'x'))
		remote.want("job upgrade flows", "outcome", "moved")
		remote.run(`job signal flows order go --body "now"`)
		remote.want("job wait flows order --wait 2m", "result", "A1:now")
		remote.run("plugin show flows")
		remote.run("plugin logs flows")
	})
}

// TestThePipelineOfTheRelease keeps its deploy token and its history while the host and the command line are upgraded.
func TestThePipelineOfTheRelease(t *testing.T) {
	eachOf(t, since(seventh), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		module, address := need(t, release.plugin), freeAddress(t)
		config := forwarding(t, release, fmt.Sprintf("api: {listen: %q}", address))
		stop := old.serve(config)
		pipeline := old.through(address, "ci --role deploy --plugin forward")
		before := pipeline.run("plugin deploy forward --wait 2m --git-commit aaaaaaa --note before --file", withAnotherDigest(t, module, 'x')).get("sha256")
		stop()

		wantSame := old.record("plugin history forward", "token list")
		defer now.serve(config)()
		wantSame(now)
		pipeline = pipeline.as(current)
		pipeline.run("plugin deploy forward --canary 50% --wait 2m --git-commit bbbbbbb --note after --file", withAnotherDigest(t, module, 'y'))
		pipeline.run("plugin promote forward --wait 2m")
		pipeline.want("plugin rollback forward --wait 2m", "sha256", before)
		for _, c := range []cli{pipeline, now} { // the oldest version is the config file's, which has neither
			c.want("plugin history forward", "commit", "bbbbbbb aaaaaaa ")
			c.want("plugin history forward", "note", "after before ")
		}
		pipeline.wantFailure("Forbidden", "plugin rollback other -o json")
		pipeline.wantFailure("Forbidden", "send in --body x -o json")
		now.run("send in --body x")
		now.want("receive out --wait 1m", "body", "x")
	})
}

// withAnotherDigest copies a module, and adds an empty custom section.
func withAnotherDigest(t *testing.T, module string, sectionName byte) string {
	path := filepath.Join(t.TempDir(), "deployed.wasm")
	check(t, os.WriteFile(path, append(readFile(t, module), 0, 2, 1, sectionName), 0o600))
	return path
}
