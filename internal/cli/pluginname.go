package cli

import (
	"cmp"
	"context"
	"fmt"

	"parley/host/deploy"

	"parley/broker"
	"parley/host/manifest"
)

// warnOfAnotherName warns if a module's manifest has another name than that of the version it replaces or runs beside, which suggests the wrong
// file. Call it after the hosts have switched: only then does Redis hold the source that they ran before the first deploy.
func (g pluginCommands) warnOfAnotherName(ctx context.Context, c *connection, plugin string, code []byte) {
	d, err := c.plugs.Deployment(ctx, plugin)
	name := manifestName(code)
	if err != nil || name == "" {
		return
	}
	digest, previous := deploy.Digest(code), d.Digest
	if v, _ := d.Version(digest); previous == digest {
		previous = v.Before
	}
	previousCode, _ := c.plugs.Module(ctx, previous) // without one, the plugin's own name is compared
	if want := cmp.Or(manifestName(previousCode), plugin); name != want {
		g.out.warn(fmt.Sprintf("the manifest of version %s is named %q, not %q; if this is the wrong module, run parley plugin rollback %s",
			broker.ShortDigest(digest), name, want, shellWord(plugin)))
	}
}

// manifestName returns "" for a module without a readable manifest.
func manifestName(code []byte) string {
	if m, err := manifest.Of(code); err == nil && m != nil {
		return m.Name
	}
	return ""
}
