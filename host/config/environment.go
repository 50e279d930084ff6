package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// environment checks the args and env of plugin i.
func (c *checker) environment(i int) {
	p := &c.f.Plugins[i]
	for j, arg := range p.Args {
		if strings.ContainsRune(arg, 0) {
			c.bad("an argument cannot contain a zero byte; remove it", "plugins", i, "args", j)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		c.refuse(p.checkVariable(name), "plugins", i, "env", name)
	}
}

// hostVariable matches a value that other tools, or the key secrets, would replace with a variable of the host.
var hostVariable = regexp.MustCompile(`^(?:env:([A-Z_][A-Z0-9_]*)|\$\{([A-Z_][A-Z0-9_]*)\})$`)

func (p *Plugin) checkVariable(name string) error {
	_, isSecret := p.Secrets[name]
	reference := hostVariable.FindStringSubmatch(p.Env[name])
	switch {
	case name == "" || strings.ContainsAny(name, "=: \t\r\n\x00"):
		return fmt.Errorf("a name in env is empty or contains =, a colon or white space; write env: {NAME: value}")
	case strings.HasPrefix(name, "PARLEY_") || name == "TRACEPARENT":
		return fmt.Errorf("env %s is reserved for the host, which sets TRACEPARENT and PARLEY_*; use another name", name)
	case isSecret:
		return fmt.Errorf("%s is in both env and secrets; remove it from env, since each secret is a variable too", name)
	case strings.ContainsRune(p.Env[name], 0):
		return fmt.Errorf("env %s cannot contain a zero byte; remove it", name)
	case reference != nil:
		return fmt.Errorf("env %s would be passed as written; to pass a variable of the host, write secrets: {%[1]s: env:%s}", name, reference[1]+reference[2])
	}
	return nil
}

// unexpandedVariables warns of the config values and arguments of plugin i that look like references to the host's variables.
func (f *File) unexpandedVariables(i int) (warnings []string) {
	check := func(value string, at ...any) {
		if reference := hostVariable.FindStringSubmatch(value); reference != nil {
			const text = "%s:%d: the plugin gets the text %q, and not that variable's value; write secrets: {%s: env:%[4]s}, or set the value under environments"
			warnings = append(warnings, fmt.Sprintf(text, f.name, f.line(at...), value, reference[1]+reference[2]))
		}
	}
	p := &f.Plugins[i]
	for _, key := range slices.Sorted(maps.Keys(p.Config)) {
		check(p.Config[key], "plugins", i, "config", key)
	}
	for j, arg := range p.Args {
		check(arg, "plugins", i, "args", j)
	}
	return warnings
}
