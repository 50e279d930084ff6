package server

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"testing"
	"time"

	"parley/api"
	"parley/internal/testkit/redistest"
)

func TestMetricsTellACanaryFromTheStableVersion(t *testing.T) {
	t.Parallel()
	yaml := "host: {telemetry: {prometheus: '127.0.0.1:0'}}\n" + failsTwice + pluginAt(loggingModule(t, "", 0, commits))
	x := startActivityRig(t, redistest.Borrow(t).URL(), yaml)
	failing, err := os.ReadFile(loggingModule(t, "", 0, rollsBack))
	noError(t, err)
	_, err = x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "p", Module: failing, Canary: 0.5, Wait: time.Minute}, nil)
	noError(t, err)
	_, err = x.admin.Client().SendBatch(t.Context(), "q", make([]api.Outgoing, 40))
	noError(t, err)
	var page string
	has := func(outcome, trial string) bool {
		return regexp.MustCompile(`\nparley_deliveries_total\{[^}]*parley_outcome="` + outcome + `"[^}]*parley_trial="` + trial + `"`).MatchString(page)
	}
	redistest.Eventually(t, "the series of both versions", func() bool {
		response, err := http.Get("http://" + x.Telemetry().MetricsAddr() + "/metrics")
		noError(t, err)
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		page = string(text)
		return has("rolled_back", "canary") && has("committed", "stable")
	})
	if has("committed", "canary") || has("rolled_back", "stable") {
		t.Errorf("the versions are mixed up:\n%s", page)
	}
}
