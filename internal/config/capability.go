package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/text/near"
)

// CheckCapability validates a capability such as state or queue:orders. Its error lists the valid forms.
func CheckCapability(text string) error {
	if origin, isHTTP := strings.CutPrefix(text, string(guest.ToHTTP)); isHTTP || strings.HasPrefix(text, "https://") {
		return checkHTTPGrant(origin, isHTTP)
	}
	kinds := []guest.Capability{guest.ToQueue, guest.ToTopic, guest.ToService, guest.SecretOf, guest.ToDatabase, guest.ToSignal}
	known := []string{}
	for _, c := range append(guest.Capabilities(), guest.State, guest.Clock, guest.Random) {
		known = append(known, string(c))
	}
	if slices.Contains(known, text) {
		return nil
	}
	kind, name, named := strings.Cut(text, ":")
	i := slices.Index(kinds, guest.Capability(kind+":"))
	for _, k := range kinds {
		known = append(known, string(k)+"NAME")
	}
	known = append(known, string(guest.ToHTTP)+"https://HOST")
	switch {
	case !named || i < 0:
		hint := near.Hint(text, known, "expected one of: "+strings.Join(known, ", "))
		if named {
			hint = near.Hint(kind+":NAME", known, "expected one of: "+strings.Join(known, ", "))
		}
		return fmt.Errorf("unknown capability %q; %s", text, hint)
	case name == "" && kinds[i] == guest.ToDatabase:
		return fmt.Errorf("the capability %q lacks a name: write database:NAME", text)
	case name == "":
		return fmt.Errorf("the capability %q lacks a name: write %sNAME, or %s* for all", text, kinds[i], kinds[i])
	case name != strings.TrimSpace(name):
		return fmt.Errorf("the capability %q has a space after the colon: write %s%s", text, kinds[i], strings.TrimSpace(name))
	}
	return checkNamed(kinds[i], name)
}

// checkHTTPGrant checks the origin of a capability. prefixed says that it had http: in front.
func checkHTTPGrant(origin string, prefixed bool) error {
	if !prefixed {
		return errors.New("a grant for calls begins with http:, as in http:https://api.example.com")
	}
	if _, err := outbound.ParseGrant(origin); err != nil {
		return fmt.Errorf("invalid http capability: %w", err)
	}
	return nil
}

// checkNamed checks the name after a capability's colon. A name that ends with * matches by prefix.
func checkNamed(kind guest.Capability, name string) error {
	start, many := strings.CutSuffix(name, "*")
	switch {
	case kind == guest.SecretOf:
		return checkSecretName(name)
	case kind == guest.ToDatabase:
		return checkDatabaseName(name)
	case start == "":
		return nil
	case kind == guest.ToService:
		return model.CheckServiceName(start)
	case many: // a prefix may end where a complete name may not
		return model.CheckQueueName(strings.TrimSuffix(start, "/"))
	}
	return model.CheckEntityName(name)
}

// checkGrant is CheckCapability for the configuration file, where secrets are granted by the key secrets instead.
func checkGrant(text string) error {
	if name, secret := strings.CutPrefix(text, string(guest.SecretOf)); secret {
		return fmt.Errorf("grant a secret by giving its source: write secrets: {%s: env:%[1]s}", name)
	}
	return CheckCapability(text)
}

// checkSecretName requires a name that is also valid as an environment variable of a WASI command.
func checkSecretName(name string) error {
	for i, r := range name {
		letter := r == '_' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z'
		if !letter && (i == 0 || r < '0' || r > '9') {
			return fmt.Errorf("the secret name %q may contain only letters, digits and _, and must not start with a digit", name)
		}
	}
	if len(name) > model.MaxTypeName {
		return fmt.Errorf("the name of a secret has more than %d characters", model.MaxTypeName)
	}
	return nil
}

// Secret says where a secret is: in an environment variable (env:VARIABLE) or in a file (file:PATH). The secret itself
// is never in the config file.
type Secret struct {
	Variable string // "": it is in a file
	File     string // relative to the YAML file
}

// String returns the reference as written in the config file.
func (s Secret) String() string {
	if s.Variable != "" {
		return "env:" + s.Variable
	}
	return "file:" + s.File
}

// errSecret does not quote the rejected value, which may be the secret itself.
var errSecret = errors.New("must be env:VARIABLE or file:PATH; do not put the secret's value in the config file")

// UnmarshalText reads env:VARIABLE or file:PATH.
func (s *Secret) UnmarshalText(text []byte) error {
	kind, where, _ := strings.Cut(string(text), ":")
	switch {
	case where == "" || strings.TrimSpace(where) != where:
		return errSecret
	case kind == "env" && !strings.ContainsAny(where, "= \t\n"):
		*s = Secret{Variable: where}
	case kind == "file":
		*s = Secret{File: where}
	default:
		return errSecret
	}
	return nil
}
