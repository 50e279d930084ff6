package httpapi_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server/httpapi"
)

func (x *rig) newDeployToken(name string, plugins ...string) string {
	x.t.Helper()
	created, err := x.admin.CreateToken(x.t.Context(), api.CreateTokenRequest{Name: name, Role: api.RoleDeploy, Plugins: plugins})
	must(x.t, err)
	return created.Secret
}

func TestADeployThatHostsRefuseFails(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	ci := x.as(x.newDeployToken("ci", "p"))
	module, err := os.ReadFile("../../../host/guest/testdata/trouble.wasm")
	must(t, err)
	digest := fmt.Sprintf("%x", sha256.Sum256(module))
	report := func(host, runs, refusal string) {
		m := model.MonitorReport{Queue: "shop", Plugin: "p", Digest: runs, Refusal: refusal}
		if refusal != "" {
			m.Refused = digest
		}
		must(t, inclient.Store(x.client).PublishHost(t.Context(), model.HostReport{Name: host, Monitors: []model.MonitorReport{m}}, time.Hour))
	}
	const deploy = "POST /v1/plugins/p/versions?allow=true&wait=1ms"
	report("a", "old", "no grant")
	report("b", "old", "no key")
	ci.rejects(409, "VersionRefused", "cannot try version", deploy+"&canary=0", string(module))
	ci.rejects(422, "InvalidValue", "must be 0, or between", deploy+"&canary=0.001", string(module))
	for _, line := range []string{deploy + "&canary=0.1", deploy + "&commit=0123abc&note=Fix+rounding"} {
		r := ci.rejects(409, "VersionRefused", "no grant; host b", line, string(module))
		x.equal("the reasons", r.get("plugin_hosts", 0, "refusal")+", "+r.get("plugin_hosts", 1, "refusal"), "no grant, no key")
	}
	for _, runs := range []string{"old", digest} { // neither a slow host nor one that runs it hides the refusal
		report("b", runs, "")
		ci.rejects(409, "VersionRefused", "no grant", deploy+"&note=", string(module))
	}
	report("a", "old", "")
	ci.want(202, deploy, string(module))
	report("a", digest, "")
	ci.want(200, deploy, string(module))
	versions := ci.want(200, "GET /v1/plugins/p/versions", "")
	x.equal("its origin", versions.column("client")+", "+versions.column("commit")+", "+versions.column("note"), "token:ci, 0123abc, Fix rounding")
	ci.rejects(422, "InvalidValue", "hexadecimal", deploy+"&commit=main", string(module))
	ci.rejects(422, "InvalidValue", "shorten it", deploy+"&note="+strings.Repeat("n", 1001), string(module))
	if hint := ci.want(404, "POST /v1/plugins/p/rollback?to=ffff", "").get("hint"); !strings.Contains(hint, "plugin history p") {
		t.Errorf("the hint is %q", hint)
	}
	ci.want(200, "POST /v1/plugins/p/rollback?to="+digest, "")
	if clients := x.want(200, "GET /v1/events?type=api_change", "").column("client"); !strings.Contains(clients, "token:ci") {
		t.Errorf("changes were recorded for %s", clients)
	}
}

// An upload without a length reserves the largest module's memory once it passes 32 MiB.
func TestADeployTokenUploadsALargeModuleWithoutALength(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	req, err := http.NewRequestWithContext(t.Context(), "POST", x.listener.URL()+"/v1/plugins/p/versions", io.MultiReader(strings.NewReader(strings.Repeat("x", 33<<20))))
	must(t, err)
	req.Header.Set("Authorization", "Bearer "+x.newDeployToken("ci", "p"))
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	x.equal("the status of an invalid module", resp.Status, "422 Unprocessable Entity")
}
