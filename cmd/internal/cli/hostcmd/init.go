package hostcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/cmd/runtime/plugintemplate"
	"parley/internal/english"
)

// InitJSON is the output of init.
type InitJSON struct {
	Language string   `json:"language"`
	Folder   string   `json:"folder"`
	Files    []string `json:"files"`
}

func (g commands) initProject() *cobra.Command {
	var lang string
	cmd := &cobra.Command{
		Use:   "init [DIR] [--lang LANGUAGE]",
		Short: "Create a project with a config file, a workflow, a job and their tests",
		Long: `Create a project in DIR (default: the current directory): parley.yaml, the plugin "worker" with a workflow, a job and
their tests, and a folder of shared code. Nothing is downloaded, and no file is overwritten.`,
		Args: cmdutil.Between(0, "DIR"),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := append(args, ".")[0]
			files, err := plugintemplate.NewProject(dir, lang)
			if err != nil {
				return err
			}
			if g.Settings.JSON() {
				return term.WriteJSON(cmd.OutOrStdout(), InitJSON{lang, dir, files})
			}
			text := "Created:\n  " + strings.Join(files, "\n  ") + "\n\nNext:\n"
			if dir != "." {
				text += "  cd " + english.ShellWord(dir) + "\n"
			}
			return term.WriteText(cmd.OutOrStdout(), text+`  parley plugin test worker
  parley dev -f parley.yaml

Then, in another terminal with the export line that dev prints:
  parley job start shop --type checkout --body '{"email": "ada@example.com", "cents": 2500}' --wait 1m
`)
		},
	}
	cmd.Flags().StringVar(&lang, "lang", "typescript", "language of the project: typescript or go")
	return cmd
}
