package admin

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestTheSwitchOfAReleaseIsBoundedInBytes(t *testing.T) {
	t.Parallel()
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	var read []model.Deployment
	changed := map[string]model.Deployment{}
	for i := range maxReleasePlugins {
		name := fmt.Sprint("p", i)
		read = append(read, model.Deployment{Plugin: name})
		changed[name] = model.Deployment{Plugin: name, History: []model.DeployedVersion{{Note: strings.Repeat("x", 33<<10)}}}
	}
	err := a.broker.ChangeDeployments(t.Context(), read, changed)
	if !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "split the config file") {
		t.Errorf("got %v", err)
	}
}
