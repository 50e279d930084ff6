package hostcmd

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host"
	"parley/internal/config"
	"parley/internal/model"
)

func TestDevPrintsACancelledAttemptAsCancelled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		asked model.Settlement
		err   error
	}{
		"interrupted":     {asked: model.Settlement{Verdict: model.VerdictRelease, JobCancelled: true}},
		"commit rejected": {model.Settlement{Effects: []model.Effect{{Kind: model.EffectJobResult, Value: []byte("1")}}}, broker.ErrJobCancelled},
	} {
		var out strings.Builder
		p := &devPrinter{out: &term.Console{Settings: &term.OutputOptions{}}, w: &out, now: time.Now}
		c.asked.Unit = &model.Unit{Messages: []broker.Message{{SequenceNumber: 7}}}
		span := p.Attempt(&host.Attempt{Queue: "reports", Number: 1, Unit: c.asked.Unit})
		span.Ran(&host.Result{Settlement: c.asked})
		span.Settled(host.Settled{Consequence: model.Released, Err: c.err})
		if !strings.HasSuffix(out.String(), "reports: message 7: cancelled\n") {
			t.Errorf("%s: got %q", name, out.String())
		}
	}
}

func TestDevNamesTheKeyThatItsAddressReplaces(t *testing.T) {
	t.Parallel()
	const line = "dev listens on http://127.0.0.1:1: it takes the address from --api, not from host.api.listen"
	for listen, isNamed := range map[string]bool{"": false, "127.0.0.1:1": false, ":8080": true} {
		var out strings.Builder
		p := &devPrinter{out: &term.Console{Settings: &term.OutputOptions{}}, w: &out, now: time.Now}
		p.ready(cmdutil.ConnectOptions{}, &config.File{Queues: []config.Queue{{Name: "q"}}}, listen, "http://127.0.0.1:1", "", "")
		if strings.Contains(out.String(), line) != isNamed {
			t.Errorf("%q: got %s", listen, out.String())
		}
	}
}

func TestDevTakesItsExampleFromTheCases(t *testing.T) {
	t.Parallel()
	const templates = "../../plugintemplate/"
	const order = `'{"email": "ada@example.com", "cents": 2500}'`
	for file, want := range map[string]string{
		"project/plugin/parley.yaml": "job start shop --type checkout --body " + order +
			"; -H 'Parley-Message-Type: checkout' --data-raw " + order + " URL/v1/queues/shop/jobs",
		"project/worker/parley.yaml": "job start shop --type TYPE --body '{}'; URL/v1/queues/shop/jobs",
	} {
		f, err := config.Load(templates + file)
		if err != nil {
			t.Fatal(err)
		}
		if command, curl := devExample(f, "URL"); command+"; "+curl != want {
			t.Errorf("%s: got %s; %s", file, command, curl)
		}
	}
}

func TestDevSuggestsTheTopicOfASubscription(t *testing.T) {
	t.Parallel()
	f := &config.File{Plugins: []config.Plugin{{Queue: "events/Subscriptions/mail"}}}
	if command, _ := devExample(f, "URL"); command != "send events --body hello" {
		t.Errorf("got %s", command)
	}
}
