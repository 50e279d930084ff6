package hostcmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/cmd/internal/plugintemplate"
	"parley/internal/text/english"
)

// InitJSON is the output of init.
type InitJSON struct {
	Language string   `json:"language"`
	Folder   string   `json:"folder"`
	Files    []string `json:"files"`
}

func (g commands) initProject() *cobra.Command {
	var lang, example string
	cmd := &cobra.Command{
		Use:   "init [DIR] [--lang LANGUAGE] [--example shop]",
		Short: "Create a project with a config file, workflows and their tests",
		Long: `Create a project in DIR (default: the current directory): parley.yaml, workflows, their tests, a README with the commands
of a pipeline, and a .env that git ignores, with its .env.example. No file is overwritten. The queue is named after the folder.

With typescript or go, the code is a WebAssembly plugin. With node or python it is an ordinary program, and the project
gets this version's client. Only node downloads something: npm fetches the compiler that builds the client.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, lang := append(args, ".")[0], cmdutil.Language(lang)
			project := plugintemplate.Project{Language: lang, Name: plugintemplate.ProjectName(dir), Example: example}
			files, err := project.Write(dir)
			if err != nil {
				return err
			}
			if g.Settings.JSON() {
				return term.WriteJSON(cmd.OutOrStdout(), InitJSON{lang, dir, files})
			}
			text := "Created:\n  " + strings.Join(files, "\n  ") + "\n"
			for _, name := range []string{".env", ".env.example", ".gitignore"} {
				if !slices.Contains(files, name) {
					text += "Added the lines that " + name + " lacked.\n"
				}
			}
			text += "\nNext:\n"
			if dir != "." {
				text += "  cd " + english.ShellWord(dir) + "\n"
			}
			return term.WriteText(cmd.OutOrStdout(), text+nextSteps(project, files))
		},
	}
	cmd.Flags().StringVar(&lang, "lang", "typescript", "language of the project: typescript, go, node or python")
	cmd.Flags().StringVar(&example, "example", "", "shop writes the guide's finished shop, in typescript or go; it needs PostgreSQL")
	return cmd
}

func nextSteps(project plugintemplate.Project, created []string) string {
	if project.Example != "" {
		return "  cat README.md\n"
	}
	lang := project.Language
	npm, pip := "npm install && npm test", "pip install -r requirements.txt"
	if !slices.Contains(created, "package.json") {
		npm = plugintemplate.InstallCommand(lang) + " && node --test"
		if lang == "typescript" {
			npm = plugintemplate.InstallCommand(lang) + " vitest && npx vitest run"
		}
	}
	if !slices.Contains(created, "requirements.txt") {
		pip = plugintemplate.InstallCommand(lang) + " pytest"
	}
	test := map[string]string{"typescript": npm, "node": npm, "go": "go test ./...", "python": "python3 -m venv .venv && . .venv/bin/activate\n  " + pip + " && pytest"}
	worker := map[string]string{"node": "  node worker.mjs &\n", "python": "  .venv/bin/python worker.py &\n"}
	return "  " + test[lang] + "\n  parley dev\n\nThen, in another terminal, after each export line that dev prints:\n" + worker[lang] +
		"  " + english.Command("job start %s --type checkout --body %s --wait 1m", project.Name, `{"email": "ada@example.com", "cents": 2500}`) + "\n"
}

// SDKJSON is the output of sdk.
type SDKJSON struct {
	Folder    string   `json:"folder"`
	Languages []string `json:"languages"`
	Changed   []string `json:"changed"`
}

func (g commands) sdk() *cobra.Command {
	var lang string
	cmd := &cobra.Command{
		Use:   "sdk [DIR] [--lang LANGUAGE]",
		Short: "Add this version's client or SDK to a project, or update it",
		Long: `Update the clients and SDKs of the project in DIR (default: the current directory) to this version of parley, or add one
with --lang. Packages for npm and pip go into the folder parley-sdk; commit it. Their file names in package.json,
requirements.txt and pyproject.toml are updated too, as is package-lock.json, and the command that installs them is printed.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, lang := append(args, ".")[0], cmdutil.Language(lang)
			langs, changed, err := plugintemplate.UpdateProject(cmd.Context(), dir, lang)
			switch {
			case err != nil:
				return err
			case g.Settings.JSON():
				return term.WriteJSON(cmd.OutOrStdout(), SDKJSON{dir, langs, append([]string{}, changed...)})
			case len(changed) == 0:
				return term.WriteText(cmd.OutOrStdout(), "The project is up to date.\n")
			}
			text := "Changed:\n  " + strings.Join(changed, "\n  ") + "\n"
			for _, lang := range langs {
				if install := plugintemplate.InstallCommand(lang); install != "" {
					text += "\nInstall it in the project's folder:\n  " + install + "\n"
				}
			}
			return term.WriteText(cmd.OutOrStdout(), text)
		},
	}
	cmd.Flags().StringVar(&lang, "lang", "", "typescript or go for plugins, node or python for a client (default: those that the project has)")
	return cmd
}
