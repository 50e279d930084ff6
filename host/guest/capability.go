package guest

import (
	"slices"
	"strings"

	"parley/internal/runner/meter"
	"parley/internal/runner/outbound"
	"parley/sdk/abi"
)

// Capability is something a plugin may do, once its host grants it. One that ends with a colon is completed by a name, as in queue:orders; a
// name that ends with * matches by prefix.
type Capability string

// Capabilities that always need a grant. Except for secrets, each is named after the parley_v1 function that needs it.
const (
	QueuePeek       Capability = "queue_peek"       // peek at the messages of any queue
	ConversationEnd Capability = "conversation_end" // end a conversation of another queue with an error
	QueueEnable     Capability = "queue_enable"     // turn another queue ON
	SecretOf        Capability = "secret:"          // read the secret of that name
	ToHTTP          Capability = "http:"            // call that origin; see outbound.ParseGrant
	ToDatabase      Capability = "database:"        // run SQL in that database; a plugin has at most one
	ToSignal        Capability = "signal:"          // signal and cancel the jobs of that queue
)

// Capabilities that a plugin has by default, unless it is confined: see Options.Confined.
const (
	State     Capability = "state"    // read and change the state of its conversation group
	Clock     Capability = "clock"    // read the time
	Random    Capability = "random"   // ask for random bytes
	ToQueue   Capability = "queue:"   // send to the queue of that name, even if the name is a topic's
	ToTopic   Capability = "topic:"   // publish to the topic of that name, even if the name is a queue's
	ToService Capability = "service:" // begin conversations with the service of that name
)

// Capabilities returns the capabilities that always need a grant and take no name.
func Capabilities() []Capability { return []Capability{QueuePeek, ConversationEnd, QueueEnable} }

// Freedoms returns the capabilities that every plugin has unless it is confined.
func Freedoms() []Capability {
	return []Capability{State, Clock, Random, ToQueue + "*", ToTopic + "*", ToService + "*"}
}

// Capabilities returns everything that the plugin may do.
func (p *Plugin) Capabilities() []Capability {
	if p.opts.Confined {
		return p.opts.Capabilities
	}
	return slices.Concat(Freedoms(), p.opts.Capabilities)
}

// Unlisted returns the effective capabilities of a plugin that has these grants and declares none itself.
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

// confines reports whether granting c limits a plugin to its granted capabilities.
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

// CallsOut reports whether the plugin has a grant for HTTP.
func (p *Plugin) CallsOut() bool { return len(p.httpRules.Grants) > 0 }

// isIsolated reports whether the plugin has no grant to call out, use a database or peek at queues.
func (p *Plugin) isIsolated() bool {
	return !p.CallsOut() && !slices.ContainsFunc(p.opts.Capabilities, func(c Capability) bool {
		return c == QueuePeek || strings.HasPrefix(string(c), string(ToDatabase))
	})
}

// Grants reports whether c covers the requested capability.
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

// covers is like Grants for a kind and a name, without concatenating them.
func (c Capability) covers(kind Capability, name string) bool {
	granted, same := strings.CutPrefix(string(c), string(kind))
	if !same {
		return false
	}
	start, many := strings.CutSuffix(granted, "*")
	return granted == name || many && strings.HasPrefix(name, start)
}

// lacks reports whether the plugin lacks capability c, completed by name for kinds that take one.
func (in *instance) lacks(c Capability, name string) bool {
	o := &in.plugin.opts
	if !o.Confined && c.confines() {
		return false
	}
	return !slices.ContainsFunc(o.Capabilities, func(granted Capability) bool { return granted.covers(c, name) })
}

// deny is like lacks, and also records the missing capability for the outcome.
func (in *instance) deny(c Capability, name string) bool {
	if !in.lacks(c, name) {
		return false
	}
	in.denied = c + Capability(name)
	return true
}

// need stops a guest that lacks c. It is for functions that cannot return an error code, or whose code would be ignored.
func (in *instance) need(c Capability) {
	if in.deny(c, "") {
		panic(errDenied)
	}
}

// capabilitiesOf returns the capabilities that a module's imported functions need.
func capabilitiesOf(imports []meter.Import) []Capability {
	var needs []Capability
	for _, c := range Capabilities() {
		if slices.ContainsFunc(imports, func(i meter.Import) bool { return i.Module == abi.Module && i.Name == string(c) }) {
			needs = append(needs, c)
		}
	}
	return needs
}
