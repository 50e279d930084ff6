package cmdutil

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// standardProperties are the flags of the standard properties, and where their values go.
var standardProperties = []struct {
	flag, usage string
	of          func(*broker.StandardProperties) *string
}{
	{"subject", "message subject", func(p *broker.StandardProperties) *string { return &p.Subject }},
	{"content-type", "content type of the body, such as application/json", func(p *broker.StandardProperties) *string { return &p.ContentType }},
	{"correlation-id", "correlation id, such as the id of the request that this message answers", func(p *broker.StandardProperties) *string { return &p.CorrelationID }},
	{"to", "intended recipient; interpreted by the handler", func(p *broker.StandardProperties) *string { return &p.To }},
	{"reply-to", "reply address, such as a queue", func(p *broker.StandardProperties) *string { return &p.ReplyTo }},
	{"reply-to-session", "session id for replies", func(p *broker.StandardProperties) *string { return &p.ReplyToSessionID }},
	{"partition-key", "kept for other systems; Parley has no partitions", func(p *broker.StandardProperties) *string { return &p.PartitionKey }},
}

// StandardFlags adds the flags of the standard properties.
func StandardFlags(cmd *cobra.Command, p *broker.StandardProperties) {
	for _, s := range standardProperties {
		cmd.Flags().StringVar(s.of(p), s.flag, "", s.usage)
	}
}

// ChangedStandard returns the standard properties whose flags were given, by name.
func ChangedStandard(cmd *cobra.Command, p *broker.StandardProperties) map[string]string {
	changed := map[string]string{}
	for _, s := range standardProperties {
		for _, name := range broker.StandardNames {
			if p.Standard(name) == s.of(p) && cmd.Flags().Changed(s.flag) {
				changed[name] = *s.of(p)
			}
		}
	}
	return changed
}

// SetProperties applies the values of --prop to m.
func SetProperties(m *broker.Outgoing, given []string) error {
	for _, p := range given {
		if err := setProperty(m, p); err != nil {
			return err
		}
	}
	return nil
}

// setProperty gives m the property of one --prop: key=text, key:=JSON or key:=@time.
func setProperty(m *broker.Outgoing, given string) error {
	k, v, ok := strings.Cut(given, "=")
	k, typed := strings.CutSuffix(k, ":")
	if !ok || k == "" {
		return Usagef("--prop must be key=value, got %q", given)
	}
	if _, twice := m.Properties[k]; twice {
		return Usagef("--prop gives %q twice: a property has one value", k)
	}
	if !typed {
		return m.SetProperty(k, v)
	}
	value, err := api.ParseLiteral(v)
	if err != nil {
		return Usagef("--prop %q: %v", k, err)
	}
	return m.SetProperty(k, value)
}
