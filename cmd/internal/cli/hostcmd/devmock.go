package hostcmd

import (
	"net/url"
	"slices"
	"strings"

	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
)

// applyMocks replaces origins in the plugins' grants, config, variables and push URLs. The real origin is then denied, so code that has it
// built in fails and does not call it.
func applyMocks(f *config.File, mocks []string) error {
	for _, mock := range mocks {
		origin, standIn, _ := strings.Cut(mock, "=")
		origin, standIn = strings.TrimSuffix(origin, "/"), strings.TrimSuffix(standIn, "/")
		if !isOrigin(origin) || !isOrigin(standIn) {
			return cmdutil.Usagef("a mock is two origins without a path, such as https://api.example.com=http://127.0.0.1:4010; got %q", mock)
		}
		isUsed := false
		for i := range f.Plugins {
			isUsed = replaceOrigin(&f.Plugins[i], origin, standIn) || isUsed
		}
		for i := range f.PluginTemplates {
			isUsed = replaceOrigin(&f.PluginTemplates[i].Plugin, origin, standIn) || isUsed
		}
		if !isUsed {
			return cmdutil.Usagef("cannot mock %s: no plugin has it in its config, env or push URL", origin)
		}
	}
	return nil
}

func isOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (text == "http://"+u.Host || text == "https://"+u.Host)
}

// replaceOrigin reports whether the plugin gets the origin from the config file.
func replaceOrigin(p *config.Plugin, origin, standIn string) (isUsed bool) {
	replace := func(value string) string {
		rest, hasPrefix := strings.CutPrefix(value, origin)
		if !hasPrefix || rest != "" && rest[0] != '/' && rest[0] != '?' {
			return value
		}
		isUsed = true
		return standIn + rest
	}
	for _, values := range []map[string]string{p.Config, p.Env} {
		for key, value := range values {
			values[key] = replace(value)
		}
	}
	if p.Push != nil {
		p.Push.URL = replace(p.Push.URL)
	}
	if granted := slices.Index(p.Capabilities, "http:"+origin); granted >= 0 {
		p.Capabilities[granted] = "http:" + standIn
	}
	return isUsed
}
