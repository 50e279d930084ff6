package server

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// usage returns each plugin's totals since yesterday, so that a test may pass midnight.
func (x *templateRig) usage() map[string]api.PluginUsage {
	x.t.Helper()
	all, req := map[string]api.PluginUsage{}, api.UsageRequest{From: time.Now().UTC().AddDate(0, 0, -1).Format(time.DateOnly), Limit: 300}
	for {
		page, err := x.admin.PluginUsage(x.t.Context(), req)
		x.must(err)
		for _, u := range page.Days {
			sum := all[u.Plugin]
			all[u.Plugin] = api.PluginUsage{
				Attempts: sum.Attempts + u.Attempts, Failed: sum.Failed + u.Failed, Messages: sum.Messages + u.Messages,
				HandlerMS: sum.HandlerMS + u.HandlerMS, Fuel: sum.Fuel + u.Fuel, HTTPCalls: sum.HTTPCalls + u.HTTPCalls,
			}
		}
		req.After = page.Next
		if req.After == "" {
			return all
		}
	}
}

func (x *templateRig) awaitUsage(plugin string, isRight func(api.PluginUsage) bool) {
	x.t.Helper()
	redistest.Eventually(x.t, "the usage of "+plugin, func() bool { return isRight(x.usage()[plugin]) })
}

func TestUsageIsCompleteAfterADeletionAndOnlyItsOwnerSeesIt(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	for _, plugin := range []string{"t-a", "t-b", "t-c"} {
		x.deploy(plugin, module("1"))
		x.run(plugin, "")
		x.must(x.admin.DeletePlugin(t.Context(), plugin))
		if got := x.usage()[plugin]; got.Attempts != 1 || got.Messages != 1 {
			t.Errorf("%s has used %+v", plugin, got)
		}
	}
	from := time.Now().UTC().AddDate(0, 0, -model.UsageDays+1).Format(time.DateOnly)
	read := func(scope string, req api.UsageRequest) (names string, err error) {
		req.From, req.Limit = cmp.Or(req.From, from), 1
		for {
			page, err := x.admin.PluginUsage(admin.WithPrincipal(t.Context(), api.Principal{Role: api.RoleRead, Scopes: strings.Fields(scope)}), req)
			for _, u := range page.Days {
				names += u.Plugin + " "
			}
			req.After = page.Next
			if req.After == "" {
				return names, err
			}
		}
	}
	for scope, want := range map[string]string{"": "t-a t-b t-c ", "t-*": "t-a t-b t-c ", "t-b": "t-b ", "other": ""} {
		if got, err := read(scope, api.UsageRequest{}); got != want || err != nil {
			t.Errorf("the scope %q sees %q, %v", scope, got, err)
		}
	}
	if got, err := read("", api.UsageRequest{Plugin: "t-c", To: "2999-01-01"}); got != "t-c " || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := read("", api.UsageRequest{To: from}); got != "" || err != nil {
		t.Errorf("an earlier day has %q, %v", got, err)
	}
	for want, req := range map[string]api.UsageRequest{
		"limited to t-b": {Plugin: "t-a"}, "kept for 70 days": {From: "2020-01-01"}, "days such as": {To: "today"}, "the earlier one first": {To: "2020-01-01"},
	} {
		_, err := read("t-b", req)
		wantError(t, err, want)
	}
}

func TestUsageIsWrittenOnceOnAFullRedisAndExpires(t *testing.T) {
	t.Parallel()
	x := &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	rdb, store := x.redis.Client(t), inclient.Store(x.admin.Client()).Activity()
	batch := []model.PluginUsage{{Plugin: "a b", Attempts: 1, Failed: 2, Messages: 3, HandlerTime: 1500 * time.Microsecond, Fuel: 1<<51 + 1, HTTPCalls: 4}}
	x.must(store.AddUsage(t.Context(), "w", 2, batch))
	x.must(rdb.ConfigSet(t.Context(), "maxmemory", "1").Err())
	for _, number := range []int64{2, 1, 3, 3} {
		x.must(store.AddUsage(t.Context(), "w", number, batch))
	}
	if got, want := x.usage()["a b"], (api.PluginUsage{Attempts: 2, Failed: 4, Messages: 6, HandlerMS: 3, Fuel: 1<<52 + 2, HTTPCalls: 8}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	keys := rdb.Keys(t.Context(), "*:usage:*").Val()
	if len(keys) < 2 || slices.ContainsFunc(keys, func(key string) bool { return rdb.TTL(t.Context(), key).Val() < model.UsageDays*24*time.Hour }) {
		t.Errorf("each of %q must expire, and not early", keys)
	}
}
