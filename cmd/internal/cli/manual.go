package cli

import (
	"cmp"
	"io"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker/near"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/docs"
	"parley/host/config"
)

// sampleConfigCommand prints the commented sample file.
func sampleConfigCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "sample-config",
		Short: "Print a sample config file that explains every key",
		Args:  cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.WriteText(cmd.OutOrStdout(), config.Sample)
		},
	}
}

// docsCommand prints the embedded manual. Help texts and errors refer to it, because an installed user has no checkout.
func docsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "docs [PAGE]",
		Short: "Print a page of the manual, or list the pages",
		Long:  "Print a page of the manual as Markdown, or list the pages. PAGE is a name such as filters or a path such as reference/filters.md.",
		Args:  cmdutil.Between(0, "PAGE"),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return manualNames(), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return listManual(cmd.OutOrStdout())
			}
			text, err := manualPage(args[0])
			if err != nil {
				return err
			}
			return term.WriteText(cmd.OutOrStdout(), text)
		},
	}
}

// manualPaths returns the path of every page, without .md.
func manualPaths() []string {
	top, _ := fs.Glob(docs.Pages, "*.md") // Glob fails only on a malformed pattern
	sections, _ := fs.Glob(docs.Pages, "*/*.md")
	paths := append(top, sections...)
	for i := range paths {
		paths[i] = strings.TrimSuffix(paths[i], ".md")
	}
	return paths
}

// manualNames returns the name of every page, without its section.
func manualNames() []string {
	names := manualPaths()
	for i := range names {
		names[i] = path.Base(names[i])
	}
	return names
}

// hiddenText matches the HTML comments that hold a page's checks.
var hiddenText = regexp.MustCompile(`(?ms)^<!--.*?-->\n| <!--.*?-->`)

// movedPages maps the pages that a release had to where their text is now.
var movedPages = map[string]string{"upgrading-early": "upgrading"}

// manualPage finds a page by its name, its path, or a link to it copied from another page.
func manualPage(name string) (string, error) {
	wanted, _, _ := strings.Cut(name, "#")
	wanted = strings.TrimPrefix(path.Join("/", strings.TrimSuffix(wanted, ".md")), "/") // drops a leading ../
	wanted = strings.TrimPrefix(wanted, "docs/")
	wanted = cmp.Or(movedPages[strings.ToLower(wanted)], wanted)
	var found []string
	for _, page := range manualPaths() {
		if strings.EqualFold(page, wanted) {
			found = []string{page}
			break
		}
		if strings.EqualFold(path.Base(page), wanted) {
			found = append(found, page)
		}
	}
	switch len(found) {
	case 0:
		return "", cmdutil.Usagef("the manual has no page %q; %s", name, near.Hint(path.Base(wanted), manualNames(), "parley docs lists the pages"))
	case 1:
		text, err := docs.Pages.ReadFile(found[0] + ".md")
		return hiddenText.ReplaceAllString(string(text), ""), err
	}
	return "", cmdutil.Usagef("several pages are named %q: use %s", name, strings.Join(found, " or "))
}

// listManual prints the path and title of each page.
func listManual(w io.Writer) error {
	paths, width := manualPaths(), 0
	for _, page := range paths {
		width = max(width, len(page))
	}
	var list strings.Builder
	for _, page := range paths {
		text, err := manualPage(page)
		if err != nil {
			return err
		}
		title, _, _ := strings.Cut(text, "\n")
		list.WriteString(page + strings.Repeat(" ", width+2-len(page)) + strings.TrimLeft(title, "# ") + "\n")
	}
	return term.WriteText(w, list.String())
}
