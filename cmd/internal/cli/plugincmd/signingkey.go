package plugincmd

import (
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host/guest"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/push"
)

// SigningKeysJSON is plugin signing-key.
type SigningKeysJSON struct {
	Keys []string `json:"signing_keys"`
}

func (g commands) signingKey() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "signing-key PLUGIN URL -f CONFIG",
		Short: "Print the key that verifies a push plugin's webhooks to one URL",
		Long: `Print the key with which the receiver at URL verifies the webhooks of a push plugin that has url_property. There is
one line for each of its signing_secrets, which must be readable here. Write URL exactly as the messages have it: any
other spelling has another key. A URL that is malformed or has no grant is rejected. Needs no Redis.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := g.signingKeys(file, args[0], args[1])
			if err != nil {
				return err
			}
			if g.Out.Settings.JSON() {
				return g.Out.Object(cmd, SigningKeysJSON{keys})
			}
			return term.WriteText(cmd.OutOrStdout(), strings.Join(keys, "\n")+"\n")
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "config file with the plugin")
	return cmd
}

func (g commands) signingKeys(file, name, url string) ([]string, error) {
	if file == "" {
		return nil, cmdutil.Usagef("-f CONFIG is missing")
	}
	f, i, _, err := g.Settings.FindPlugin(file, name, "")
	if err != nil {
		return nil, err
	}
	if f.Plugins[i].Push == nil {
		return nil, cmdutil.Usagef("%s is not a push plugin", name)
	}
	secrets, err := deploy.ReadSecrets(f, i, os.Getenv)
	if err != nil {
		return nil, err
	}
	options := f.Plugins[i].PushOptions()
	options.Secrets = guest.NewSecrets(secrets)
	pusher, err := push.New(options)
	if err != nil {
		return nil, f.Refuse(err, "plugins", i, "push")
	}
	keys, err := pusher.SigningKeys(url)
	if err != nil {
		return nil, cmdutil.Usagef("%v", err)
	}
	return keys, nil
}
