//go:build sdks && unix

package cli

import (
	"testing"

	"parley/internal/testkit/waysout"
)

func TestADeployToATemplateConfinesScripts(t *testing.T) {
	templateWithoutHosts(t).wantNoWayOut(t, waysout.Scripts(), waysout.ScriptEnvironment(t))
}
