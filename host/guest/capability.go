package guest

import (
	"slices"
	"strings"

	"parley/host/guest/meter"
	"parley/host/outbound"
	"parley/sdk/abi"
)

// Capability is something a plugin may do, once its host grants it. One that ends with a colon is completed by a name, as in queue:orders; a
// name that ends with * means all that begin so.
type Capability string

// What no plugin may do without a grant. Each is called as the function of module parley_v1 that needs it, but for secrets.
const (
	QueuePeek       Capability = "queue_peek"       // look at the messages of any queue
	ConversationEnd Capability = "conversation_end" // end a conversation of another queue with an error
	QueueEnable     Capability = "queue_enable"     // turn another queue ON
	SecretOf        Capability = "secret:"          // read the secret of that name
	ToHTTP          Capability = "http:"            // call that origin; see outbound.ParseGrant
	ToDatabase      Capability = "database:"        // run SQL in that database; a plugin has at most one
	ToSignal        Capability = "signal:"          // signal and cancel the jobs of that queue
)

// What a plugin may do anyway, unless it is confined: see Options.Confined.
const (
	State     Capability = "state"    // read and change the state of its conversation group
	Clock     Capability = "clock"    // know the time
	Random    Capability = "random"   // ask for random bytes
	ToQueue   Capability = "queue:"   // send to the queue of that name, also when a topic has it
	ToTopic   Capability = "topic:"   // publish to the topic of that name, also when a queue has it
	ToService Capability = "service:" // begin conversations with the service of that name
)

// Capabilities returns those without a name behind them that no plugin has without a grant.
func Capabilities() []Capability { return []Capability{QueuePeek, ConversationEnd, QueueEnable} }

// Freedoms returns those that any plugin has unless it is confined.
func Freedoms() []Capability {
	return []Capability{State, Clock, Random, ToQueue + "*", ToTopic + "*", ToService + "*"}
}

// Capabilities returns all that the plugin may do.
func (p *Plugin) Capabilities() []Capability {
	if p.opts.Confined {
		return p.opts.Capabilities
	}
	return slices.Concat(Freedoms(), p.opts.Capabilities)
}

// Unlisted returns all that a plugin may do that has these grants and lists no capabilities itself.
func Unlisted(granted []Capability) []Capability {
	if slices.ContainsFunc(granted, Capability.confines) {
		return granted
	}
	return slices.Concat(Freedoms(), granted)
}

// known reports whether there is such a capability.
func (c Capability) known() bool {
	kind, name, named := strings.Cut(string(c), ":")
	if _, ok := c.httpGrant(); ok {
		return true
	}
	if Capability(kind+":") == ToDatabase {
		return name != "" && !strings.Contains(name, "*")
	}
	if named {
		return name != "" && slices.Contains([]Capability{SecretOf, ToQueue, ToTopic, ToService, ToSignal}, Capability(kind+":"))
	}
	return slices.Contains(Capabilities(), c) || c == State || c == Clock || c == Random
}

// confines reports whether a plugin with this grant may do nothing that was not granted.
func (c Capability) confines() bool {
	switch c {
	case QueuePeek, ConversationEnd, QueueEnable, SecretOf:
		return false
	}
	has := func(kind Capability) bool { return strings.HasPrefix(string(c), string(kind)) }
	return !has(SecretOf) && !has(ToHTTP) && !has(ToDatabase) && !has(ToSignal)
}

// httpGrant reads a valid capability of the kind ToHTTP.
func (c Capability) httpGrant() (outbound.Grant, bool) {
	text, isHTTP := strings.CutPrefix(string(c), string(ToHTTP))
	if !isHTTP {
		return outbound.Grant{}, false
	}
	g, err := outbound.ParseGrant(text)
	return g, err == nil
}

func httpGrants(capabilities []Capability) (grants []outbound.Grant) {
	for _, c := range capabilities {
		if g, ok := c.httpGrant(); ok {
			grants = append(grants, g)
		}
	}
	return grants
}

// CallsOut reports whether the plugin has a grant for HTTP. See host.Caller.
func (p *Plugin) CallsOut() bool { return len(p.httpRules.Grants) > 0 }

// IsIsolated reports whether the plugin has no grant to call out, use a database or peek at queues. See host.Isolated.
func (p *Plugin) IsIsolated() bool {
	return !p.CallsOut() && !slices.ContainsFunc(p.opts.Capabilities, func(c Capability) bool {
		return c == QueuePeek || strings.HasPrefix(string(c), string(ToDatabase))
	})
}

// Grants reports whether who has c may do what asked says.
func (c Capability) Grants(asked Capability) bool {
	kind, name, named := strings.Cut(string(asked), ":")
	if !named {
		return c == asked
	}
	if Capability(kind+":") == ToHTTP { // a match by prefix would let example.com* cover example.com.evil.test
		granted, valid := c.httpGrant()
		wanted, alsoValid := asked.httpGrant()
		return valid && alsoValid && granted.Covers(wanted)
	}
	return c.covers(Capability(kind+":"), name)
}

// covers is Grants for a kind and a name, which it does not join.
func (c Capability) covers(kind Capability, name string) bool {
	granted, same := strings.CutPrefix(string(c), string(kind))
	if !same {
		return false
	}
	start, many := strings.CutSuffix(granted, "*")
	return granted == name || many && strings.HasPrefix(name, start)
}

// lacks reports that the plugin may not do c, of the kinds with a name what that name says.
func (in *instance) lacks(c Capability, name string) bool {
	o := &in.plugin.opts
	if !o.Confined && c.confines() {
		return false
	}
	return !slices.ContainsFunc(o.Capabilities, func(granted Capability) bool { return granted.covers(c, name) })
}

// deny is lacks, and notes what was missing for the outcome.
func (in *instance) deny(c Capability, name string) bool {
	if !in.lacks(c, name) {
		return false
	}
	in.denied = c + Capability(name)
	return true
}

// need stops a guest that may not do c, where no error code could say so or nobody would look at it.
func (in *instance) need(c Capability) {
	if in.deny(c, "") {
		panic(errDenied)
	}
}

// capabilitiesOf returns what the functions that a module imports need.
func capabilitiesOf(imports []meter.Import) []Capability {
	var needs []Capability
	for _, c := range Capabilities() {
		if slices.ContainsFunc(imports, func(i meter.Import) bool { return i.Module == abi.Module && i.Name == string(c) }) {
			needs = append(needs, c)
		}
	}
	return needs
}
