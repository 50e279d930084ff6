package cli

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"parley/host/redact"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/broker"
	"parley/client"
	"parley/host/config"
	"parley/host/registry"
)

// Defaults of the global flags.
const (
	defaultRedis     = "redis://127.0.0.1:6379"
	defaultNamespace = "default"
)

// settings are what flags, environment and file say of one run.
type settings struct {
	redis         string // --redis; "": not given
	namespace     string // --namespace; "": not given
	output        string // --output: table or json
	access        client.Credentials
	registries    registry.Client
	allowEviction bool // --allow-eviction
	wide          bool // --wide
	utc           bool // --utc

	getenv  func(string) string
	known   bool            // the flags were read
	fromEnv map[string]bool // flags that the environment gave
	secrets redact.Redactor // what was given as a password
}

// json reports whether a program reads what is printed.
func (s *settings) json() bool { return s.output == "json" }

// wantsJSON reports whether -o json was asked for, also when the flags behind
// or before it are refused.
func (s *settings) wantsJSON(args []string) bool {
	if s.known {
		return s.json()
	}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.SetOutput(io.Discard)
	output := f.StringP("output", "o", s.getenv(envName("output")), "")
	_ = f.Parse(args)
	return *output == "json"
}

// prepare runs before every command: it fills flags from the environment and
// checks the global ones.
func (s *settings) prepare(cmd *cobra.Command) error {
	var err error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Changed || err != nil || slices.Contains(withoutTwin, f.Name) || f.Annotations[noVariable] != nil {
			return
		}
		name := envName(f.Name)
		value, e := s.inEnvironment(f.Name)
		if e != nil {
			err = e
		}
		if value == "" {
			return
		}
		var bad *pflag.InvalidValueError
		if e = cmd.Flags().Set(f.Name, value); errors.As(e, &bad) {
			err = usage("%s %s", name, wanted(bad))
		} else if e != nil {
			err = usage("%s has the value %q: %v", name, value, e)
		}
		if s.fromEnv == nil {
			s.fromEnv = map[string]bool{}
		}
		s.fromEnv[f.Name] = true
	})
	s.secrets.AddURL(s.redis)
	if err != nil {
		return err
	}
	if s.output != "table" && s.output != "json" {
		return usage("%s must be table or json, got %q", s.nameOf("output"), s.output)
	}
	if s.utc {
		time.Local = time.UTC // all that people read goes by it, logs too
	}
	s.known = true
	return nil
}

// nameOf is how a flag was given: as one, or by its twin in the environment.
func (s *settings) nameOf(flag string) string {
	if s.fromEnv[flag] {
		return envName(flag)
	}
	return "--" + flag
}

// withoutTwin are the flags that the environment cannot give: what is confirmed
// or forced is so for one command.
var withoutTwin = []string{"help", "version", "yes", "force", "allow"}

// noVariable is the annotation of a flag whose environment variable already means something else in other commands.
const noVariable = "parley:no-variable"

// envName is the environment twin of a flag.
func envName(flag string) string {
	return "PARLEY_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// connectOptions says which broker: flag, then environment, then file, then
// default. f is nil for a command without a file.
func (s *settings) connectOptions(f *config.File) (opt connectOptions, err error) {
	if f == nil {
		f = &config.File{}
	}
	fileRedis, fileNamespace := f.Host.Redis, f.Namespace
	opt = connectOptions{
		url:           cmp.Or(s.redis, fileRedis, defaultRedis),
		namespace:     cmp.Or(s.namespace, fileNamespace, defaultNamespace),
		allowEviction: s.allowEviction,
		name:          callerName(),
		urlFrom:       s.origin("redis", s.redis, fileRedis),
		namespaceFrom: s.origin("namespace", s.namespace, fileNamespace),
	}
	s.secrets.AddURL(opt.url)
	if opt.access, err = s.accessOf(f, opt.url); err != nil {
		return opt, err
	}
	return opt, broker.CheckNamespace(opt.namespace)
}
