package cmdutil

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model/caller"
	"parley/internal/plugin/deploy"
	"parley/internal/server/authorized"
	"parley/internal/server/remote"
	"parley/internal/text/english"
	"parley/internal/text/pemfile"
)

// Link is what a command has of a namespace if it works both on Redis and through a host.
type Link struct {
	Admin *remote.UseCases
	Opt   ConnectOptions
	Redis *Connection // nil with --remote
	Close func()
}

// AddRemote adds the flags that name a host in place of Redis.
func (s *Settings) AddRemote(f *pflag.FlagSet) {
	f.StringVar(&s.remote, "remote", "", "URL of a host's HTTP API, to use in place of Redis with the token in PARLEY_TOKEN (see parley docs remote)")
	f.StringVar(&s.remoteCA, "remote-ca", "", "CA certificate file for verifying the remote, besides the system's CAs")
}

// AllowRemote says that the command works through a host too. It must precede ConnectOptions and Load.
func (s *Settings) AllowRemote() { s.allowsRemote = true }

// AllowEarlierFormat says that the command works in a namespace that awaits a migration. It must precede Link.
func (s *Settings) AllowEarlierFormat() { s.allowsEarlierFormat = true }

// isRemote reports whether --remote applies. The flag --redis overrides the variable.
func (s *Settings) isRemote() bool {
	hasRedisFlag := s.Redis != "" && !s.FromEnv["redis"]
	return s.remote != "" && !(hasRedisFlag && s.FromEnv["remote"])
}

func (s *Settings) remoteOptions(f *config.File) (ConnectOptions, error) {
	switch {
	case s.Redis != "" && !s.FromEnv["redis"]:
		return ConnectOptions{}, Usagef("--remote and --redis are both given: give one")
	case !s.allowsRemote:
		return ConnectOptions{}, Usagef("this command %s, so it does not work with %s; %s", s.notRemote.reason, s.nameOf("remote"), s.notRemote.remedy)
	case s.Redis != "" && s.FromEnv["remote"]: // their addresses prove nothing: 127.0.0.1 is another machine for the remote
		return ConnectOptions{}, Usagef("%s and %s are both set, and this command could use either: unset one, or choose with --redis or --remote", envName("redis"), envName("remote"))
	}
	return ConnectOptions{
		URL: s.remote, urlFrom: s.origin("remote", s.remote, ""), isRemote: true, environment: s.Environment, fileRedis: f.Host.Redis,
		Namespace: cmp.Or(s.Namespace, f.Namespace), namespaceFrom: s.origin("namespace", s.Namespace, f.Namespace),
	}, nil
}

func linkTo(b *Connection) *Link {
	cacheDir := func() string { return deploy.CacheDir("") }
	return &Link{Admin: remote.Local(authorized.New(b.Admin), cacheDir), Opt: b.Opt, Redis: b, Close: b.Close}
}

// Link connects to the Redis or the host that opt names.
func (c *Connector) Link(ctx context.Context, opt ConnectOptions) (*Link, error) {
	link, err := c.open(ctx, opt)
	if err != nil {
		return nil, err
	}
	if err := c.identify(ctx, link); err != nil {
		link.Close()
		return nil, err
	}
	return link, nil
}

func (c *Connector) open(ctx context.Context, opt ConnectOptions) (*Link, error) {
	if !opt.isRemote {
		b, err := Connect(ctx, opt)
		if err != nil {
			return nil, err
		}
		if err := inclient.Store(b.Client).RequireMigrated(ctx); err != nil && !c.Settings.allowsEarlierFormat {
			b.Close()
			return nil, err
		}
		return linkTo(b), nil
	}
	host := remote.Options{URL: opt.URL, Trace: c.Settings.ambientTrace(), Uploaded: uploadProgress(c.Out)}
	var err error
	if host.Token, err = c.Settings.token(); err != nil {
		return nil, err
	}
	if host.Roots, err = c.Settings.remoteRoots(); err != nil {
		return nil, err
	}
	cases, closeIdle, err := remote.Open(host)
	if err != nil {
		return nil, err
	}
	served, err := cases.Namespace(ctx)
	switch {
	case err != nil:
		return nil, err
	case opt.Namespace == "":
		opt.Namespace, opt.namespaceFrom = served, "the host's"
	case opt.Namespace != served:
		return nil, Usagef("the remote serves namespace %s, not %s (%s); use a host of that namespace", served, opt.Namespace, opt.namespaceFrom)
	}
	return &Link{Admin: cases, Opt: opt, Close: closeIdle}, nil
}

// ambientTrace is what the parent process has passed in OpenTelemetry's variables.
func (s *Settings) ambientTrace() caller.Trace {
	value := func(name string) string { return strings.TrimSpace(s.Getenv(name)) }
	return caller.Trace{Parent: value("TRACEPARENT"), State: value("TRACESTATE"), Baggage: value("BAGGAGE")}
}

// token has no flag, since other users of a machine can read a command line.
func (s *Settings) token() (string, error) {
	token, err := s.valueOrFile("PARLEY_TOKEN")
	token = strings.TrimSpace(token)
	s.Secrets.Add(token)
	switch {
	case err != nil:
		return "", err
	case token == "":
		return "", Usagef("%s needs a token in PARLEY_TOKEN, or its file in PARLEY_TOKEN_FILE; an operator makes one with parley token create", s.nameOf("remote"))
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r >= unicode.MaxASCII }):
		return "", Usagef("the token has a space or a character that no token has: give only the word that begins with parley_")
	}
	return token, nil
}

func (s *Settings) remoteRoots() (*x509.CertPool, error) {
	if s.remoteCA == "" {
		return nil, nil
	}
	pem, err := pemfile.Read(s.remoteCA)
	if err != nil {
		return nil, Usagef("%s cannot be read: %v", s.nameOf("remote-ca"), err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, Usagef("%s has no certificate in PEM form", s.remoteCA)
	}
	return roots, nil
}

// uploadProgress prints a line for each quarter of a large request, also into a pipeline's log.
func uploadProgress(out *term.Console) func(sent, total int) {
	const large = 8 << 20
	printed := 0
	return func(sent, total int) {
		quarter := 4 * sent / total
		if total >= large && quarter != printed && quarter > 0 && !out.Settings.JSON() {
			line := fmt.Sprintf("uploaded %d%% of %s\n", 25*quarter, english.Bytes(int64(total)))
			if out.SupportsEscapes(out.Stderr) { // in place of a line of term.Progress
				line = "\r\x1b[K" + line
			}
			_ = term.WriteText(out.Stderr, line) // it is only advice
		}
		printed = quarter
	}
}

// Stream calls read once, or if it follows, until the command is interrupted. read must resume where it was.
func Stream(cmd *cobra.Command, out *term.Console, follows bool, read func() error) error {
	if !follows {
		return read()
	}
	if err := remote.Reconnecting(cmd.Context(), out.Warn, read); cmd.Context().Err() == nil {
		return err
	}
	return nil
}
