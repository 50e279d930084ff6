package cmdutil

import (
	"cmp"
	"errors"
	"io"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/client"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/registry"
)

// Settings are what flags, environment and file say of one run.
type Settings struct {
	term.OutputOptions

	Redis         string // --redis; "": not given
	Namespace     string // --namespace; "": not given
	Environment   string // --env; "": not given
	access        client.Credentials
	Registries    registry.Client
	AllowEviction bool // --allow-eviction
	UTC           bool // --utc

	remote, remoteCA    string    // --remote, --remote-ca
	notRemote           exception // for a command that does not allow it
	allowsRemote        bool      // see AllowRemote
	allowsEarlierFormat bool      // see AllowEarlierFormat
	namesTarget         bool      // see deploysOrDestroys

	given map[string][]string // the values of each flag, in order; see ReadCommandLine

	known   bool            // the flags were read
	FromEnv map[string]bool // flags that the environment gave
}

// WantsJSON reports whether -o json was asked for, also when the flags behind
// or before it are refused.
func (s *Settings) WantsJSON(args []string) bool {
	if s.known {
		return s.JSON()
	}
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.SetOutput(io.Discard)
	output := f.StringP("output", "o", s.Getenv(envName("output")), "")
	_ = f.Parse(args)
	return *output == "json"
}

// Prepare runs before every command: it fills flags from the environment and
// checks the global ones, and those that select.
func (s *Settings) Prepare(cmd *cobra.Command, args []string) error {
	var err error
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Changed || err != nil || slices.Contains(WithoutTwin, f.Name) || f.Annotations[NoVariable] != nil {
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
			err = Usagef("%s %s", name, wanted(bad))
		} else if e != nil {
			err = Usagef("%s has the value %q: %v", name, value, e)
		}
		if s.FromEnv == nil {
			s.FromEnv = map[string]bool{}
		}
		s.FromEnv[f.Name] = true
	})
	s.Secrets.AddURL(s.Redis)
	if err != nil {
		return err
	}
	if err := s.checkSelection(cmd, args); err != nil {
		return err
	}
	lowerHandles(cmd, args)
	s.namesTarget, s.notRemote = deploysOrDestroys(cmd), exceptionFor(cmd)
	if s.Output != "table" && s.Output != "json" {
		return Usagef("%s must be table or json, got %q", s.nameOf("output"), s.Output)
	}
	if s.UTC {
		time.Local = time.UTC // all that people read goes by it, logs too
	}
	s.known = true
	return nil
}

// nameOf is how a flag was given: as one, or by its twin in the environment.
func (s *Settings) nameOf(flag string) string {
	if s.FromEnv[flag] {
		return envName(flag)
	}
	return "--" + flag
}

// WithoutTwin are the flags that the environment cannot give: what is confirmed
// or forced is so for one command.
var WithoutTwin = []string{"help", "version", "yes", "force", "allow"}

// NoVariable is the annotation of a flag whose environment variable already means something else in other commands.
const NoVariable = "parley:no-variable"

// envName is the environment twin of a flag.
func envName(flag string) string {
	return "PARLEY_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// ConnectOptions says which broker: flag, then environment, then file, then
// default. f is nil for a command without a file.
func (s *Settings) ConnectOptions(f *config.File) (opt ConnectOptions, err error) {
	if f == nil {
		f = &config.File{}
	}
	if s.isRemote() {
		return s.remoteOptions(f)
	}
	fileRedis, fileNamespace := f.Host.Redis, f.Namespace
	opt = ConnectOptions{
		URL:           cmp.Or(s.Redis, fileRedis, client.DefaultURL),
		Namespace:     cmp.Or(s.Namespace, fileNamespace, client.DefaultNamespace),
		environment:   s.Environment,
		allowEviction: s.AllowEviction,
		name:          CallerName(),
		urlFrom:       s.origin("redis", s.Redis, fileRedis),
		namespaceFrom: s.origin("namespace", s.Namespace, fileNamespace),
	}
	s.Secrets.AddURL(opt.URL)
	if opt.access, err = s.accessOf(f, opt.URL); err != nil {
		return opt, err
	}
	return opt, model.CheckNamespace(opt.Namespace)
}

// RegistryFlags add what a command has to know to use a registry.
func (s *Settings) RegistryFlags(f *pflag.FlagSet) {
	f.BoolVar(&s.Registries.PlainHTTP, "plain-http", false, "allow plain HTTP for remote registries too")
}

// CallerName names who runs a command to people who look at events and locks:
// user@host, or the host alone.
func CallerName() string {
	name, err := os.Hostname()
	if err != nil {
		name = "host"
	}
	if u, err := user.Current(); err == nil && u.Username != "" {
		return u.Username + "@" + name
	}
	return name
}
