package conn

import (
	"context"
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"sync"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/scripts"
	"parley/broker/redisbroker/internal/server"
)

// script is one script as it is loaded: its library parts in front.
type script struct{ source, sha string }

func newScript(source string) script {
	sum := sha1.Sum([]byte(source))
	return script{source: source, sha: hex.EncodeToString(sum[:])}
}

// linked returns each script by name. A command uses two or three of them, so each is linked on first use, once for all clients.
var linked = func() map[string]func() script {
	all := make(map[string]func() script, len(scripts.Names))
	for _, name := range scripts.Names {
		all[name] = sync.OnceValue(func() script {
			source, err := scripts.Source(name)
			if err != nil {
				panic(err) // an embedded script names a part that does not exist, which its tests do not survive
			}
			return newScript(source)
		})
	}
	return all
}()

// piped is the script that runs inside transactions, where a missing script costs more than one round trip. The others come to the server
// with their first call.
const piped = "plain"

func (cl *Client) loadScripts(ctx context.Context) error {
	cl.scripts = linked
	if cl.patch != nil {
		cl.scripts = make(map[string]func() script, len(linked))
		for name, original := range linked {
			patched := cl.patch(name, original().source) // at once: callers learn the digests from it
			cl.scripts[name] = sync.OnceValue(func() script { return newScript(patched) })
		}
	}
	if err := cl.LoadScript(ctx, cl.Redis(), piped); err != nil && !(cl.Clustered() && server.Infrastructure(err)) { // a node that is away gets it with its first turn
		return cl.Fault("load script "+piped, err)
	}
	return nil
}

// DigestOf is by what a server that has a script calls it.
func (cl *Client) DigestOf(name string) string { return cl.scripts[name]().sha }

// TextOf is what a script says.
func (cl *Client) TextOf(name string) string { return cl.scripts[name]().source }

// LoadScript brings a script to a server, or to all: at the start, and when one has lost it (restart, SCRIPT FLUSH).
func (cl *Client) LoadScript(ctx context.Context, server redis.Cmdable, name string) error {
	return server.ScriptLoad(ctx, cl.TextOf(name)).Err()
}

// scriptLine is how Redis, and the embedded server, name the line of a joined script in an error.
var scriptLine = regexp.MustCompile(`(?:user_script|<string>):(\d+)`)

// Locate adds the source file and line to an error that the named script raised. Errors that are about the server's state stay as they are.
func Locate(name string, err error) error {
	if err == nil || !server.HasCode(err, "ERR") && !server.HasCode(err, "WRONGTYPE") {
		return err
	}
	at := scriptLine.FindStringSubmatch(err.Error())
	if at == nil {
		return err
	}
	line, _ := strconv.Atoi(at[1])
	return fmt.Errorf("%w (at %s)", err, scripts.Locate(name, line))
}
