package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/model/caller"
	"parley/internal/plugin/templates"
	"parley/internal/text/english"
)

// Bounds of the config values and secrets of one plugin together.
const (
	maxOwnValues     = 100
	maxOwnValueBytes = 32 << 10
)

// SetPluginValues changes the plan, config values and secrets of a template's plugin, and waits until no attempt has the old ones. It creates a plugin that
// does not exist yet, so that its first version can start with them. A request without a change only reads.
func (a *Admin) SetPluginValues(ctx context.Context, req api.PluginValuesRequest) (api.PluginValues, error) {
	if err := cmp.Or(mayDeploy(ctx, req.Plugin), checkValues(&req)); err != nil {
		return api.PluginValues{}, err
	}
	template, d, err := a.templateOf(ctx, req.Plugin)
	switch {
	case err != nil:
		return api.PluginValues{}, err
	case template.Name == "":
		return api.PluginValues{}, broker.ErrInvalid.With("%.80q is not the name of a template's plugin; any other has its config and secrets in the hosts' config file", req.Plugin)
	case !hasValue(req.Config) && !hasValue(req.Secrets) && d.Own == nil && (req.Plan == nil || *req.Plan == ""):
		return api.PluginValues{}, broker.ErrUnknownEntity.With("there is no plugin %s; a deploy or a first value creates it", req.Plugin)
	case req.Plan != nil:
		if err := a.checkPlan(ctx, &req, template, d.Digest); err != nil {
			return api.PluginValues{}, err
		}
	case len(req.Config)+len(req.Secrets) == 0:
		values, err := a.valuesOf(ctx, &d)
		return *values, err
	}
	secrets, err := a.sealSecrets(ctx, &req)
	if err != nil {
		return api.PluginValues{}, err
	}
	var warnings []string
	d, _, err = a.changeOrCreate(ctx, d, func(d model.Deployment) (model.Deployment, error) {
		warnings = valueWarnings(&req, d.Own)
		d.Own = &model.OwnValues{
			Stamp: rand.Text(), Plan: *cmp.Or(req.Plan, &d.Own.Plan), Config: patched(d.Own.Config, req.Config), Secrets: patched(d.Own.Secrets, secrets),
		}
		return d, checkValueSizes(d.Own)
	})
	if err != nil {
		return api.PluginValues{}, err
	}
	result, readErr := a.valuesOf(ctx, &d)
	result.Warnings = warnings
	result.Incomplete, err = a.awaitValues(ctx, &req)
	return *result, cmp.Or(err, readErr)
}

// checkPlan keeps a customer from choosing its own plan, and a plugin from getting one with which a host would not load it.
func (a *Admin) checkPlan(ctx context.Context, req *api.PluginValuesRequest, template broker.PluginTemplate, digest string) error {
	if mayDeploy(ctx, template.Name) != nil { // only a pattern that covers all its plugins matches the * in that name
		return broker.ErrForbidden.With("token %q cannot change a plan, since it does not cover all of %s", principal(ctx).Name, template.Name)
	}
	if _, isDefined := template.Plans[*req.Plan]; !isDefined && *req.Plan != "" { // the broker rejects it
		return nil
	}
	reports, err := a.hostReports(ctx)
	var memory int64
	for _, served := range hostsettings.TemplatesFor(reports, req.Plugin) {
		plan, found := served.Plans[*req.Plan]
		if *req.Plan == "" {
			plan = served
		} else if !found {
			return broker.ErrInvalid.With("host %s would not run plugin %s, since its config file lacks the plan %s; reload it with one that has it", served.Host, req.Plugin, *req.Plan)
		}
		memory = min(cmp.Or(memory, plan.Limits.Memory), plan.Limits.Memory)
	}
	if err != nil || memory == 0 || digest == "" {
		return err
	}
	code, err := a.broker.Module(ctx, digest)
	if err != nil {
		return err
	}
	if _, err := guest.Inspect(code, guest.Limits{Memory: memory}); err != nil {
		return broker.ErrInvalid.With("plugin %s could not start with that plan's memory; deploy a smaller version first, or choose another plan: %v", req.Plugin, err)
	}
	return nil
}

// valueWarnings are no errors, so that a repeated removal succeeds, and since a secret may really end with a space.
// They do not quote the name of a secret that is not stored, which may be the secret by mistake.
func valueWarnings(req *api.PluginValuesRequest, stored *model.OwnValues) (warnings []string) {
	for _, key := range slices.Sorted(maps.Keys(req.Config)) {
		if _, exists := stored.Config[key]; req.Config[key] == nil && !exists {
			warnings = append(warnings, fmt.Sprintf("there is no config value %.80q, so it was not removed; check the key", key))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(req.Secrets)) {
		switch value := req.Secrets[name]; {
		case value == nil && stored.Secrets[name] == nil:
			warnings = append(warnings, "a secret to remove does not exist, so nothing was removed for that name; compare it with those that are listed")
		case value != nil && *value != strings.TrimSpace(*value):
			warnings = append(warnings, "the secret "+name+" begins or ends with a space or a line break, and is stored so; set it again if that is a mistake")
		}
	}
	return warnings
}

func hasValue(changes map[string]*string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(changes)), func(value *string) bool { return value != nil })
}

// checkValues quotes neither a secret nor its name, which may be the secret by mistake.
func checkValues(req *api.PluginValuesRequest) error {
	if len(req.Config)+len(req.Secrets) > 2*maxOwnValues {
		return errTooManyValues
	}
	isText := func(value *string) bool {
		return value == nil || utf8.ValidString(*value) && !strings.ContainsRune(*value, 0)
	}
	for key, value := range req.Config {
		if key == "" || len(key) > model.MaxTypeName || !isText(&key) || !isText(value) {
			return broker.ErrInvalid.With("the config key %.80q must have 1 to %d bytes, and it and its value must be UTF-8 without a zero byte", key, model.MaxTypeName)
		}
		if value != nil && key != strings.TrimSpace(key) { // one that release 0.9 has stored can be removed
			return broker.ErrInvalid.With("the config key %.80q begins or ends with a space, so the plugin would not find it; leave that out", key)
		}
	}
	for name, value := range req.Secrets {
		if config.CheckCapability(string(guest.SecretOf)+name) != nil {
			return broker.ErrInvalid.With("the name of a secret has 1 to %d letters, digits and _, and does not start with a digit", model.MaxTypeName)
		}
		if !isText(value) || value != nil && (*value == "" || len(*value) > maxOwnValueBytes) {
			return broker.ErrInvalid.With("the secret %s must be 1 byte to %s of UTF-8 without a zero byte; encode binary data as base64", name, english.Bytes(maxOwnValueBytes))
		}
	}
	return nil
}

var errTooManyValues = caller.OwnLimit{
	IsFinal: true,
	Err:     broker.ErrQuota.With("a plugin can have %d config values and secrets, with %s in all; remove some", maxOwnValues, english.Bytes(maxOwnValueBytes)),
}

func checkValueSizes(own *model.OwnValues) error {
	bytes := 0
	for key, value := range own.Config {
		bytes += len(key) + len(value)
	}
	for name, sealed := range own.Secrets {
		bytes += len(name) + len(sealed)
	}
	if len(own.Config)+len(own.Secrets) > maxOwnValues || bytes > maxOwnValueBytes {
		return errTooManyValues
	}
	return nil
}

func (a *Admin) sealSecrets(ctx context.Context, req *api.PluginValuesRequest) (map[string]*[]byte, error) {
	var key []byte
	if hasValue(req.Secrets) {
		reports, err := a.hostReports(ctx)
		if err != nil {
			return nil, err
		}
		served := hostsettings.TemplatesFor(reports, req.Plugin)
		if key = hostsettings.CommonKey(served); len(served) == 0 {
			return nil, broker.ErrInvalid.With("no live host has a template for plugin %s, and only a host has the key for its secrets; start one", req.Plugin)
		} else if key == nil {
			return nil, broker.ErrInvalid.With("the hosts have no secret_key in common for the template %q; give it the same one in the config file of each", served[0].Name)
		}
	}
	all := map[string]*[]byte{}
	for name, value := range req.Secrets {
		if all[name] = nil; value == nil {
			continue
		}
		sealed, err := templates.Seal(key, req.Plugin, name, *value)
		if err != nil {
			return nil, fmt.Errorf("encrypt the secret %s: %w", name, err)
		}
		all[name] = &sealed
	}
	return all, nil
}

func patched[T any](values map[string]T, changes map[string]*T) map[string]T {
	result := map[string]T{}
	maps.Copy(result, values)
	for name, value := range changes {
		if delete(result, name); value != nil {
			result[name] = *value
		}
	}
	return result
}

// awaitValues names a host that still has the old values.
func (a *Admin) awaitValues(ctx context.Context, req *api.PluginValuesRequest) (incomplete string, err error) {
	_, incomplete, err = a.awaitHosts(ctx, hostWait{
		plugin: req.Plugin, timeout: req.Wait, late: "the values are stored, but host %s has attempts with the old ones %s",
		check: func(h *pluginHost) (bool, string) { return !h.isOutdated, "" },
	})
	return incomplete, err
}

// valuesOf returns nil unless d is that of a template's plugin.
func (a *Admin) valuesOf(ctx context.Context, d *model.Deployment) (*api.PluginValues, error) {
	if d.Own == nil {
		return nil, nil
	}
	template, _ := a.broker.TemplatePlugins().TemplateFor(d.Plugin)
	values := &api.PluginValues{
		Plugin: d.Plugin, Plan: d.Own.Plan, Plans: template.PlanNames(), Config: patched(d.Own.Config, nil), Secrets: sortedSet(slices.Collect(maps.Keys(d.Own.Secrets))),
	}
	reports, err := a.hostReports(ctx)
	secrets := map[string]string{}
	for _, served := range hostsettings.TemplatesFor(reports, d.Plugin) {
		maps.Copy(secrets, served.Webhooks)
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		values.Webhooks = append(values.Webhooks, api.PluginWebhook{Path: "/hooks/" + d.Plugin + "/" + name, Secret: secrets[name], IsOn: d.Own.Secrets[secrets[name]] != nil})
	}
	return values, err
}
