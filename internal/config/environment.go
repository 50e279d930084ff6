package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// environment checks the args, config and env of plugin i.
func (c *checker) environment(i int) {
	p := &c.f.Plugins[i]
	for j, arg := range p.Args {
		if strings.ContainsRune(arg, 0) {
			c.bad("an argument cannot contain a zero byte; remove it", "plugins", i, "args", j)
		}
		c.unexpandedVariable(arg, "", "plugins", i, "args", j)
	}
	for _, key := range slices.Sorted(maps.Keys(p.Config)) {
		c.unexpandedVariable(p.Config[key], "", "plugins", i, "config", key)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		c.refuse(p.checkVariable(name), "plugins", i, "env", name)
		c.unexpandedVariable(p.Env[name], name, "plugins", i, "env", name)
	}
	if zone, at := p.Env["TZ"], []any{"plugins", i, "env", "TZ"}; !slices.Contains([]string{"", "UTC", "Etc/UTC"}, zone) && !c.f.isLiteral(at) {
		c.bad("TZ does not change a plugin's local time, which is UTC; pass the zone to time.LoadLocation, or as the timeZone of Intl. "+
			"If the plugin reads TZ to do that, write TZ: !!str "+zone, at...)
	}
}

// hostVariable matches a value that other tools, or the key secrets, would replace with a variable of the host.
var hostVariable = regexp.MustCompile(`^(?:env:([A-Z_][A-Z0-9_]*)|\$\{([A-Z_][A-Z0-9_]*)\})$`)

func (p *Plugin) checkVariable(name string) error {
	_, isSecret := p.Secrets[name]
	switch {
	case name == "" || strings.ContainsAny(name, "=: \t\r\n\x00"):
		return fmt.Errorf("a name in env is empty or contains =, a colon or white space; write env: {NAME: value}")
	case strings.HasPrefix(name, "PARLEY_") || name == "TRACEPARENT":
		return fmt.Errorf("env %s is reserved for the host, which sets TRACEPARENT and PARLEY_*; use another name", name)
	case isSecret:
		return fmt.Errorf("%s is in both env and secrets; remove it from env, since each secret is a variable too", name)
	case strings.ContainsRune(p.Env[name], 0):
		return fmt.Errorf("env %s cannot contain a zero byte; remove it", name)
	}
	return nil
}

// unexpandedVariable rejects a value that looks like a reference to a variable of the host. secret is the name to advise, or "" for the variable's.
func (c *checker) unexpandedVariable(value, secret string, at ...any) {
	if reference := hostVariable.FindStringSubmatch(value); reference != nil && !c.f.isLiteral(at) {
		const text = "the plugin would get the text %q, and not that variable's value; write secrets: {%s: env:%s}, or !!str %[1]q if you mean the text"
		variable := reference[1] + reference[2]
		c.bad(fmt.Sprintf(text, value, cmp.Or(secret, variable), variable), at...)
	}
}

// isLiteral reports whether the value at path has the tag !!str, by which the file says that it means exactly that text.
func (d Document) isLiteral(path []any) bool {
	n := d.node(path)
	return n != nil && unaliased(n).Style&yaml.TaggedStyle != 0 && unaliased(n).Tag == "!!str"
}
