package cli

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

func (d *deployment) promotion(code []byte, more ...string) []string {
	return slices.Concat([]string{"plugin", "deploy", "shop", "--file", d.module("canary", code), "--canary", "50%", "--promote"}, more)
}

// startPromotion returns once the host runs the canary.
func (d *deployment) startPromotion(code []byte, more ...string) *process {
	p := d.cli.start(d.promotion(code, more...)...)
	redistest.Eventually(d.t, "the canary to run", func() bool {
		return d.must("monitor", "--once", "--hosts").lines(d.t)[0]["trial_sha256"] == sha256Of(code)
	})
	return p
}

func TestOneCommandPromotesAGoodCanary(t *testing.T) {
	t.Parallel()
	d := trials(t, handlerModule(1, "parley_handle"))
	good := variant(handlerModule(1, "parley_handle"), "2")
	p := d.startPromotion(good, "--min-attempts", "10", "--note", "Fix rounding", "--git-commit", "0123abc")
	d.sendMany(20)
	<-p.done
	if r := p.end(); r.code != 0 || r.object(t)["status"] != "deployed" {
		t.Fatalf("got %+v", r)
	}
	d.wantRuns(good)
	if again := d.run(d.promotion(good, "--note", "Again", "-o", "json")...); again.code != 0 || !strings.Contains(again.out, `"unchanged"`) || !strings.Contains(again.err, "note is not recorded") {
		t.Errorf("the same version again: %+v", again)
	}
	if history := d.text("plugin", "history", "shop"); !strings.Contains(history, "0123abc  Fix rounding") {
		t.Errorf("the history is\n%s", history)
	}
}

func TestOneCommandFailsWithoutEvidence(t *testing.T) {
	t.Parallel()
	source := handlerModule(1, "parley_handle")
	d := trials(t, source)
	good := variant(source, "2")
	wantNoTrial := func() { t.Helper(); d.refused(3, []string{"plugin", "trial", "shop"}, "no canary") }
	wantFailure := func(r result, words string) {
		t.Helper()
		if r.code != 1 || !strings.Contains(r.err, words) {
			t.Errorf("got %+v, want exit 1 and %q", r, words)
		}
	}
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", "x", "--promote"}, "needs --canary")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", "x", "--min-attempts", "5"}, "needs --promote")
	d.refused(2, d.promotion(good, "--min-attempts", "0"), "at least 1")

	d.refused(1, d.promotion(good, "--trial-timeout", "1ms"), "only 0 of the required 100 messages", "its trial has ended")
	wantNoTrial()
	d.refused(1, d.promotion(startTrap()), "cannot try", "its trial has ended")
	wantNoTrial()
	wantFailure(d.startPromotion(variant(source, "3")).end(), "interrupted")
	wantNoTrial()

	replaced := d.startPromotion(good)
	d.must("plugin", "deploy", "shop", "--file", d.module("other", variant(source, "4")), "--canary", "10%")
	<-replaced.done
	if r := replaced.end(); r.code == 0 || !strings.Contains(r.err, "another command") {
		t.Errorf("the replaced command gave %+v", r)
	}
	if trial := d.must("plugin", "trial", "shop").object(t); trial["sha256"] != sha256Of(variant(source, "4")) {
		t.Errorf("the other command's trial is %v", trial)
	}

	bad := d.startPromotion(moody(t), "--min-attempts", "40")
	d.sendMany(200)
	<-bad.done
	wantFailure(bad.end(), "aborted")
	d.wantRuns(source)
}

func TestATrialHasTheDeadlineOfItsCommand(t *testing.T) {
	t.Parallel()
	source := handlerModule(1, "parley_handle")
	d := trials(t, source)
	good := d.module("good", variant(source, "2"))
	timeLeft := func() time.Duration {
		text, _ := d.must("plugin", "trial", "shop").object(t)["deadline"].(string)
		deadline, _ := time.Parse(time.RFC3339, text)
		return max(time.Until(deadline), 0)
	}
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", good, "--trial-timeout", "1h"}, "needs --canary or --shadow")
	pipeline := d.startPromotion(variant(source, "2"), "--wait", "5h", "--trial-timeout", "1h")
	redistest.Eventually(t, "the timeout to count from the start of the canary", func() bool { return timeLeft().Round(time.Hour) == time.Hour })
	d.must("plugin", "deploy", "shop", "--file", good, "--canary", "20%")
	if left := timeLeft(); left != 0 {
		t.Errorf("a canary without a timeout has %v left", left)
	}
	pipeline.end()

	// Whether these commands still see their trial depends on how fast the host is.
	d.run("plugin", "deploy", "shop", "--file", good, "--canary", "20%", "--trial-timeout", "1s")
	redistest.Eventually(t, "the host to abort the canary", func() bool {
		return strings.Contains(d.text("plugin", "trial", "shop"), "its deadline passed without a promotion")
	})
	wantContains(t, d.run("plugin", "rollback", "shop").err, "already aborted")
	d.run("plugin", "deploy", "shop", "--file", good, "--shadow", "--trial-timeout", "1s")
	redistest.Eventually(t, "the host to end the shadow", func() bool { return strings.Contains(d.run("plugin", "trial", "shop").err, "no canary") })
	d.wantRuns(source)
}

func TestAVersionHasTheCommitOfATrackedModule(t *testing.T) {
	for _, name := range strings.Fields("GITHUB_SHA CI_COMMIT_SHA CIRCLE_SHA1 BUILDKITE_COMMIT BITBUCKET_COMMIT BUILD_SOURCEVERSION GIT_COMMIT") {
		t.Setenv(name, "HEAD") // which names no commit
	}
	d := deployments(t)
	git := func(args ...string) string {
		out, err := exec.Command("git", append([]string{"-C", d.dir, "-c", "user.name=a", "-c", "user.email=a@example.com", "-c", "commit.gpgsign=false"}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("git %v: %v: %s", args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	module := func(name, version string) string {
		return d.module(name, variant(handlerModule(1, "parley_handle"), version))
	}
	wantCommit := func(file, want string) {
		t.Helper()
		d.must("plugin", "deploy", "shop", "--file", file)
		if got := d.must("plugin", "history", "shop").lines(t)[0]["commit"]; got != want {
			t.Errorf("%s has the commit %q, want %q", file, got, want)
		}
	}
	tracked := module("tracked", "2")
	git("init")
	git("add", "tracked.wasm")
	git("commit", "-m", "Add a module")
	head := git("rev-parse", "HEAD")
	wantCommit(tracked, head)
	wantCommit(module("untracked", "3"), "")
	wantCommit(module("tracked", "4"), head+"-dirty")
	wantCommit(module("copy", "2"), head) // the same bytes keep what is known of them
	t.Setenv("CI_COMMIT_SHA", "0123abc")
	wantCommit(module("untracked", "5"), "0123abc")
	wantCommit(module("tracked", "6"), head+"-dirty")

	// A customer's upload has neither its repository's commit nor that of the operator's CI run.
	d.must("plugin", "deploy", "shop", "--file", module("tracked", "7"), "--untrusted")
	if got := d.must("plugin", "history", "shop").lines(t)[0]["commit"]; got != "" {
		t.Errorf("an untrusted module has the commit %q", got)
	}
}

func TestAnUntrustedDeployReadsNothingOutside(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	upload, other := t.TempDir(), d.module("other", variant(handlerModule(1, "parley_handle"), "2"))
	if err := os.Symlink(other, upload+"/m.wasm"); err != nil {
		t.Fatal(err)
	}
	d.refused(2, []string{"plugin", "deploy", "shop", "--untrusted", "--file", upload + "/m.wasm"}, "is a link")
	d.refused(2, []string{"plugin", "deploy", "shop", "--untrusted", "--dir", upload}, "leads outside the folder")
	d.refused(2, []string{"plugin", "build", upload, "--untrusted", "--out", upload + "/out.wasm"}, "leads outside the folder")
}

func TestNeitherARollbackNorAReloadFollowsUpAFailedPromotion(t *testing.T) {
	t.Parallel()
	source := handlerModule(1, "parley_handle")
	good, bad := variant(source, "2"), variant(source, "3")
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	d.module("source", source)
	d.yaml = putFile(t, d.dir+"/f.yaml", "host: {cache: cache}\nqueues: [{name: q}]\nplugins: [{name: shop, source: source.wasm, queue: q}]")
	host := d.cli.start("serve", "-f", d.yaml, "--watch")
	host.ready()
	d.must("plugin", "deploy", "shop", "--file", d.module("good", good))
	d.refused(1, d.promotion(bad, "--trial-timeout", "1ms"), "is not promoted")
	wantContains(t, d.run("plugin", "rollback", "shop").err, "already aborted")
	d.module("source", bad)
	redistest.Eventually(t, "the host's warning", func() bool { return strings.Contains(host.err.String(), "it was aborted as a canary") })
	wantContains(t, d.run("apply", "-f", d.yaml).err, "did not pass its trial")
	d.wantRuns(good)
}
