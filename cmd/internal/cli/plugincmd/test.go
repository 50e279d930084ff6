package plugincmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/postgres"
	"parley/internal/text/english"
)

// pluginTest is what plugin test was asked for.
type pluginTest struct {
	settings *cmdutil.Settings
	out      *term.Console
	where    string // of the cases
	only     string
	update   bool
	database string // URL

	held, failed int
}

// test needs no broker: cases have one of their own.
func (g commands) test() *cobra.Command {
	t := pluginTest{out: g.Out, settings: g.Settings}
	cmd := &cobra.Command{
		Use:   "test DIR|FILE.wasm [--cases PATH] [--run NAME] [--update] [--database URL]",
		Short: "Run a plugin's test cases in the sandbox",
		Long: `Run a plugin's test cases in the sandbox. A case supplies messages, state and time, and checks the outcome, effects,
state and logs. Each case has its own broker, which delivers nothing. Exits with 1 if a case fails, and with 2 if a case
file or the plugin is invalid.

A step lists the SQL statements that it expects, with their answers. With --database they run on a real PostgreSQL server
instead, each case in a transaction that is rolled back.

Cases are read from DIR/cases/*.yaml, or from the cases folder next to FILE.wasm. For their format, see parley docs
plugin-tests. They start with the config that the nearest parley.yaml gives this plugin.`,
		RunE: func(cmd *cobra.Command, args []string) error { return t.run(cmd, args[0]) },
	}
	cmd.Flags().StringVar(&t.where, "cases", "", "case file or folder (default: the plugin's cases folder)")
	cmd.Flags().StringVar(&t.only, "run", "", "only cases whose name contains this text")
	cmd.Flags().BoolVar(&t.update, "update", false, "overwrite expected results with actual ones, and add missing ones")
	cmd.Flags().StringVar(&t.database, "database", "", "run SQL on this PostgreSQL URL, and roll it back")
	return cmd
}

func (t *pluginTest) run(cmd *cobra.Command, source string) error {
	where := cmp.Or(t.where, casesOf(source))
	files, err := cases.Find(where)
	if err != nil {
		return err
	}
	p := t.out.Progress("building "+source, 0)
	module, err := deploy.Load(cmd.Context(), t.settings.Registries, source)
	if p.End(); err != nil {
		return cmdutil.Usagef("%v", err)
	}
	options, err := allowed(module.Code)
	if err != nil {
		return nameFile(source, err)
	}
	r, err := cases.Open(module.Code, deploy.CacheDir(""), options)
	if err != nil {
		return nameFile(source, err)
	}
	defer r.Close()
	if r.Project, err = projectSetups(source); err != nil {
		return err
	}
	if t.database != "" {
		t.settings.Secrets.AddURL(t.database)
		r.OpenDatabase = func(ctx context.Context) (cases.Database, error) { return postgres.OpenScratch(ctx, t.database) }
	}
	for _, f := range files {
		if err := t.file(cmd, r, f); err != nil {
			return err
		}
	}
	switch {
	case t.held+t.failed == 0:
		return cmdutil.Usagef("no case in %s has %q in its name", where, t.only)
	case t.failed > 0:
		return fmt.Errorf("%d of %s %s", t.failed, english.Plural(t.held+t.failed, "case"), one(t.failed, "fails", "fail"))
	case t.settings.JSON():
		return nil
	}
	return term.WriteText(cmd.OutOrStdout(), english.Plural(t.held, "case")+" "+one(t.held, "holds", "hold")+"\n")
}

// projectSetups returns what the nearest parley.yaml gives each plugin with that source. Secrets get made-up values, because a test
// must not depend on the machine, and prints what it compares.
func projectSetups(source string) (setups []cases.Setup, _ error) {
	plugin, err := filepath.Abs(source)
	folder := plugin
	for ; err == nil && !isFile(filepath.Join(folder, builtConfig)); folder = filepath.Dir(folder) {
		if folder == filepath.Dir(folder) {
			return nil, nil
		}
	}
	f, loadErr := config.Load(filepath.Join(folder, builtConfig))
	if err = cmp.Or(err, loadErr); err != nil {
		return nil, err
	}
	for _, p := range f.Plugins {
		if p.Source != "" && filepath.Clean(f.Path(p.Source)) == plugin {
			setup := cases.Setup{Queue: p.Queue, Config: p.Config, Args: p.Args, Env: p.Env, Secrets: map[string]string{}}
			for name := range p.Secrets {
				setup.Secrets[name] = "test-" + name
			}
			setups = append(setups, setup)
		}
	}
	return setups, nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// allowed are the options of a module where all is granted that its manifest asks for.
func allowed(module []byte) (cases.Options, error) {
	m, err := manifest.Of(module)
	return func(p *config.Plugin) (guest.Options, error) {
		err := m.Allow(p)
		return deploy.GuestOptions(p), err
	}, err
}

// casesOf is the folder of the cases that belong to a plugin.
func casesOf(source string) string {
	if info, err := os.Stat(source); err != nil || !info.IsDir() {
		source = filepath.Dir(source)
	}
	return filepath.Join(source, cases.Folder)
}

// file runs the cases of one file, and writes it anew when it shall.
func (t *pluginTest) file(cmd *cobra.Command, r *cases.Runner, f *cases.File) error {
	var results []*cases.Result
	var writeErr error
	wanted := func(name string) bool { return writeErr == nil && strings.Contains(name, t.only) }
	preparing := t.out.Progress("compiling the module and running the first case", 0)
	err := r.Each(cmd.Context(), f, wanted, func(res *cases.Result) {
		preparing.End()
		results = append(results, res)
		if t.update {
			t.held++
			return
		}
		writeErr = t.tell(cmd, f, res)
	})
	preparing.End()
	if err != nil || writeErr != nil || !t.update {
		return cmp.Or(err, writeErr)
	}
	text, err := f.Update(results)
	if err != nil || string(text) == string(f.Text()) {
		return err
	}
	if err := os.WriteFile(f.Path(), text, 0o644); err != nil {
		return fmt.Errorf("cannot update the cases: %w", err)
	}
	return t.out.Object(cmd, UpdatedJSON{f.Path()}, "updated", f.Path())
}

// tell prints how a case ended, and of one that fails what its handler said.
func (t *pluginTest) tell(cmd *cobra.Command, f *cases.File, res *cases.Result) error {
	if len(res.Differences) == 0 {
		t.held++
	} else {
		t.failed++
	}
	if t.settings.JSON() {
		return term.WriteJSON(cmd.OutOrStdout(), newCaseJSON(f, res))
	}
	w := cmd.OutOrStdout()
	if len(res.Differences) == 0 {
		return term.Printf(w, "ok    %s\n", res.Case.Name)
	}
	err := term.Printf(w, "FAIL  %s\n", res.Case.Name)
	step := 0
	for _, d := range res.Differences {
		if hasResult := d.Step <= len(res.Steps); d.Step != step && hasResult {
			step = d.Step
			for _, line := range res.Steps[step-1].Logs {
				err = cmp.Or(err, term.Printf(w, "      step %d said: %s\n", step, line))
			}
		}
		err = cmp.Or(err, term.Printf(w, "      %s:%d: step %d, %s: want %s, got %s\n", f.Path(), d.Line, d.Step, d.Field, d.Want, d.Got))
	}
	return err
}

// one is a word that goes with a number.
func one(n int, single, many string) string {
	if n == 1 {
		return single
	}
	return many
}
