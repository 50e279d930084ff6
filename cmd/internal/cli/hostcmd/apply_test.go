package hostcmd

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
)

type unusedMethods = model.Deployments

type oneDeployment struct {
	unusedMethods
	stored model.Deployment
}

func (o oneDeployment) Deployment(context.Context, string) (model.Deployment, error) {
	return o.stored, nil
}

func TestApplyWarnsOnlyOfAnEarlierSource(t *testing.T) {
	earlier, current := deploy.Digest([]byte("earlier")), deploy.Digest([]byte("current"))
	store := oneDeployment{stored: model.Deployment{Revision: 1, Digest: current, Source: current, OtherSources: []string{earlier}}}
	for code, want := range map[string]bool{"earlier": true, "current": false, "new": false} {
		source := filepath.Join(t.TempDir(), "shop.wasm")
		if err := os.WriteFile(source, []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		f, warned := &config.File{Plugins: []config.Plugin{{Name: "shop", Source: source}}}, false
		warnOfEarlierSources(t.Context(), store, f, func(string, ...any) { warned = true })
		if warned != want {
			t.Errorf("the %s source: warned is %v, want %v", code, warned, want)
		}
	}
}
