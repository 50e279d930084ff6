package server

import (
	"testing"

	"parley/internal/model"
	"parley/internal/plugin/templates"
	"parley/internal/testkit/redistest"
)

const allClear = "no secret needs previous_secret_key"

func withKeys(keys string) string {
	return `{name: f, plugin_templates: [{name: "t-*", ` + keys + `}, {name: "other-*"}]}`
}

func (x *reloadRig) awaitLogged(text string) {
	x.t.Helper()
	redistest.Eventually(x.t, "the log line "+text, func() bool { return x.hasLogged(text) })
}

func TestAWrongKeyInARotationIsReportedInPlaceOfTheAllClear(t *testing.T) {
	t.Parallel()
	const unreadable = "cannot open 2 stored secrets of 2 plugins (t-a, t-b)"
	x := newTemplateRig(t, withKeys("secret_key: 'env:FIRST'"))
	x.setSecret("t-a", "hunter2")
	x.setSecret("t-b", "hunter3")
	x.stop()
	for keys, want := range map[string]string{
		"secret_key: 'env:SECOND', previous_secret_key: 'env:WRONG'": unreadable,
		"secret_key: 'env:SECOND'":                                   unreadable,
		"":                                                           unreadable,
		"secret_key: 'env:FIRST', previous_secret_key: 'env:FIRST_LINE'": "are the same key",
	} {
		host := x.addHost("b", withKeys(keys))
		host.awaitLogged(want)
		host.stop()
		if host.hasLogged(allClear) {
			t.Errorf("with %s: got the all-clear", keys)
		}
	}

	odd := x.addHost("odd", withKeys("secret_key: 'env:WRONG', previous_secret_key: 'env:FIRST'"))
	odd.awaitLogged(allClear) // no host can know that this key was not meant
	host := x.addHost("b", withKeys("secret_key: 'env:SECOND', previous_secret_key: 'env:FIRST'"))
	host.awaitLogged(unreadable)
	host.must(host.reloadWith(withKeys("secret_key: 'env:FIRST_LINE', previous_secret_key: 'env:WRONG'")))
	host.awaitLogged("it differs on odd")
	odd.stop()
	if host.hasLogged(allClear) {
		t.Error("got the all-clear beside a host with another key")
	}
	host.must(host.Reload(t.Context()))
	host.awaitLogged(allClear)

	host.stop()
	host = x.addHost("c", withKeys("secret_key: 'env:SECOND', previous_secret_key: 'env:FIRST'"))
	host.awaitLogged(allClear)
	host.must(host.reloadWith(withKeys("secret_key: 'env:FIRST'"))) // the wrong one of the two was removed
	host.awaitLogged(unreadable)
}

func TestASecretOfAnotherSpellingIsSealedAgain(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withKeys("secret_key: 'env:FIRST_LINE'"))
	x.setSecret("t-a", "hunter2")
	keys := (*x.templates.Load())[0].Keys
	deployment := func() model.Deployment {
		d, err := x.broker.Deployment(t.Context(), "t-a")
		x.must(err)
		return d
	}
	was, to := deployment(), deployment()
	for name := range to.Own.Secrets {
		sealed, err := templates.Seal(keys.Public()[1], "t-a", name, "hunter2") // with the newline
		x.must(err)
		to.Own.Secrets[name] = sealed
	}
	_, err := x.broker.ChangeDeployment(t.Context(), was, to)
	x.must(err)

	x.addHost("b", withKeys("secret_key: 'env:FIRST_LINE'"))
	for name := range to.Own.Secrets {
		redistest.Eventually(t, "the canonical spelling", func() bool { return templates.IsSealedTo(keys.Public()[:1], deployment().Own.Secrets[name]) })
		if value, err := keys.Open("t-a", name, deployment().Own.Secrets[name]); value != "hunter2" {
			t.Errorf("got %q, %v", value, err)
		}
	}
}
