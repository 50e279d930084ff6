package console

import (
	"cmp"
	"context"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inadmin"
)

func showTestRun(v *visit) error { return v.render("plugintry", "plugins", v.Param("name"), nil) }

func tryPlugin(v *visit) (err error) {
	req := api.TryRequest{Plugin: v.Param("name"), Version: v.Param("version"), LiveHTTP: v.Param("live_http") != ""}
	if req.Message, err = v.outgoing(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(v.ctx, writeTimeout-time.Second, broker.ErrInvalid.With("this test run takes too long for a page; use parley plugin try"))
	defer cancel()
	result, err := inadmin.Of(v.admin).TryPlugin(ctx, req)
	if err != nil {
		return err
	}
	v.record("tryPlugin", "", v.url("plugin/try", "name", req.Plugin))
	return v.render("plugintry", "plugins", req.Plugin, &result)
}

func setPlan(v *visit) error {
	// A request without a change only reads. One with a plan would create the plugin again, if it was deleted since the page was shown.
	if _, err := v.admin.SetPluginValues(v.ctx, api.PluginValuesRequest{Plugin: v.Param("name")}); err != nil {
		return err
	}
	values, err := v.admin.SetPluginValues(v.ctx, api.PluginValuesRequest{Plugin: v.Param("name"), Plan: new(v.Param("plan")), Wait: rolloutWait})
	if err != nil {
		return err
	}
	return v.done(v.url("plugin", "name", values.Plugin), "The plan is now "+cmp.Or(values.Plan, "none")+".")
}
