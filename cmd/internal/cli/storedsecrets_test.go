package cli

import (
	"strings"
	"testing"

	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestChecksCountTheStoredSecretsThatTheirKeysCannotOpen(t *testing.T) {
	t.Parallel()
	h, host := newTemplateHost(t)
	h.with("KEY", "hunter22").shows("plugin set t-a --secret A=env:KEY --secret B=env:KEY")
	h.with("KEY", "hunter22").shows("plugin set t-b --secret A=env:KEY")
	h.shows("plugin set t-c --config tier=gold")
	const unreadable = "3 stored secrets of 2 plugins (t-a, t-b)"
	right, wrong := `"file:`+writeFile(t, "right", tenantKey+"\r\n")+`"`, `"file:`+writeFile(t, "wrong", strings.ToUpper(tenantKey))+`"`
	fileWith := func(keys string) string {
		return writeFile(t, "f.yaml", `{name: f, plugin_templates: [{name: "t-*", `+keys+`}]}`)
	}
	want := func(r result, isUnreadable bool) {
		t.Helper()
		if (r.code == 2) != isUnreadable || (r.code == 0) == isUnreadable || strings.Contains(r.err, unreadable) != isUnreadable {
			t.Errorf("unreadable is %v: got %+v", isUnreadable, r)
		}
	}
	for keys, isUnreadable := range map[string]bool{
		"secret_key: " + right: false,
		"secret_key: " + wrong + ", previous_secret_key: " + right: false,
		"secret_key: " + wrong: true,
		"":                     true,
	} {
		check := []string{"apply", "--dry-run", "--check-plugins", "-f", fileWith(keys)}
		want(h.run(check...), isUnreadable)
		want(h.remotely(check...), isUnreadable)
		want(h.run("doctor", "-f", fileWith(keys)), isUnreadable)
	}
	if r := h.run("doctor", "-f", fileWith(`secret_key: "env:ABSENT"`)); r.code != 0 || !strings.Contains(r.out, "it could not be checked") {
		t.Errorf("without the key: got %+v", r)
	}
	if r := h.must("doctor"); !strings.Contains(r.out, "3 stored, checked with the keys of 1 live host") {
		t.Errorf("got %+v", r)
	}
	misspelt := writeFile(t, "f.yaml", `{name: f, plugin_templates: [{name: "tt-*", secret_key: `+wrong+`}]}`)
	wantContains(t, h.run("doctor", "-f", misspelt).err, "no template of the file matches "+unreadable)
	host.end()
	b := inclient.Store(h.openAdmin().Client())
	was, _ := b.Deployment(t.Context(), "t-b")
	damaged, sealed := was, was.Own.Secrets["A"]
	damaged.Own = &model.OwnValues{Stamp: "damaged", Secrets: map[string][]byte{"A": sealed[:len(sealed)-1]}}
	if _, err := b.ChangeDeployment(t.Context(), was, damaged); err != nil {
		t.Fatal(err)
	}
	wantContains(t, h.run("doctor", "-f", fileWith("secret_key: "+right)).err, "1 stored secret of 1 plugin (t-b)")
	h.cli.start("serve", "-f", fileWith("secret_key: "+wrong)).ready()
	want(h.run("doctor"), true)
}
