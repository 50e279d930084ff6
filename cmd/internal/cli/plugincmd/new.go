package plugincmd

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/plugintemplate"
)

// create makes the folder of a new plugin.
func (g commands) create() *cobra.Command {
	var lang, dir string
	var workflow bool
	all := plugintemplate.Languages()
	cmd := &cobra.Command{
		Use:   "new NAME [--lang LANGUAGE] [--workflow] [--dir DIR]",
		Short: "Create a plugin folder that is ready to build, test and run",
		Long: `Create a plugin folder that is ready to build, test and run: a handler, tests, a copy of the SDK, and a README.md with
next steps. Nothing is downloaded, and an existing folder is never overwritten.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			lang = cmdutil.Language(lang)
			folder := cmp.Or(dir, args[0])
			create := plugintemplate.New
			if workflow {
				create = plugintemplate.NewWorkflow
			}
			files, err := create(folder, lang, args[0])
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, NewPluginJSON{args[0], lang, folder, files}, "plugin", args[0], "folder", folder, "files", strings.Join(files, " "))
		},
	}
	cmd.Flags().StringVar(&lang, "lang", all[0], "language of the plugin: "+strings.Join(all, ", "))
	cmd.Flags().BoolVar(&workflow, "workflow", false, "make it a durable workflow, in go, typescript or javascript")
	cmd.Flags().StringVar(&dir, "dir", "", "folder to create (default ./NAME)")
	return cmd
}

// sdk brings the SDK in a plugin's folder up to date.
func (g commands) sdk() *cobra.Command {
	return &cobra.Command{
		Use:   "sdk DIR",
		Short: "Update the SDK in a plugin folder to this version of parley",
		Long: `Update the SDK in a plugin folder to this version of parley. A Go plugin without a go.mod gets one, so that go build, go
vet, go test and editors find the package parley/sdk. Nothing else in the folder is changed.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			lang, changed, err := plugintemplate.UpdateSDK(args[0])
			if err != nil {
				return err
			}
			said := "none: the SDK is up to date"
			if len(changed) > 0 {
				said = strings.Join(changed, " ")
			}
			return g.Out.Object(cmd, SDKJSON{args[0], lang, append([]string{}, changed...)}, "folder", args[0], "language", lang, "changed", said)
		},
	}
}
