package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/manual"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/text/near"
)

// sampleConfigCommand prints the commented sample file.
func sampleConfigCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "sample-config",
		Short: "Print a sample config file that explains every key",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.WriteText(cmd.OutOrStdout(), config.Sample)
		},
	}
}

// docsCommand prints the embedded manual. Help texts and errors refer to it, because an installed user has no checkout.
func docsCommand() *cobra.Command {
	docs := &cobra.Command{
		Use:   "docs [PAGE | WORD...]",
		Short: "Search the manual, print a page, or list the pages",
		Long: "Search the manual, print a page as Markdown, or list the pages. PAGE is a name such as filters or a path such as reference/filters.md.\n" +
			"Any other words, or a question, list the pages that match best.",
		Args: cobra.ArbitraryArgs,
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
			query := strings.Join(args, " ")
			if page, found := manual.Find(query); found {
				return term.WriteText(cmd.OutOrStdout(), page.Text())
			}
			if isLink := strings.HasPrefix(query, "../") || strings.HasSuffix(query, ".md"); isLink {
				name := strings.TrimSuffix(query, ".md")
				hint := near.Hint(name, manualNames(), "parley docs lists the pages, and other links lead to Parley's source")
				return cmdutil.Usagef("the manual has no page %q; %s", query, hint)
			}
			return searchManual(cmd.OutOrStdout(), query)
		},
	}
	docs.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if unknown, is := errors.AsType[*pflag.NotExistError](err); is {
			return cmdutil.Usagef("%v; to search for it, leave out the dashes", unknown)
		}
		return cmdutil.BadFlag(cmd, err)
	})
	return docs
}

func manualNames() (names []string) {
	for _, page := range manual.Index() {
		names = append(names, page.Name())
	}
	return names
}

func listManual(w io.Writer) error {
	var all []manual.Hit
	for _, page := range manual.Index() {
		all = append(all, manual.Hit{Page: page})
	}
	return term.WriteText(w, pageList(all))
}

func searchManual(w io.Writer, query string) error {
	mostHits := map[bool]int{false: 7, true: 2} // by whether they are internal
	hits := manual.Search(query)
	if len(hits) == 0 {
		return cmdutil.Usagef("the manual has nothing on %q; %s", query, near.Hint(query, manualNames(), "parley docs lists the pages"))
	}
	hits = slices.DeleteFunc(hits, func(hit manual.Hit) bool {
		mostHits[hit.Page.IsInternal()]--
		return mostHits[hit.Page.IsInternal()] < 0
	})
	return term.WriteText(w, pageList(hits)+"\nTo read one: parley docs "+string(hits[0].Page)+"\n")
}

// pageList has a line for each hit, with its path, title and heading.
func pageList(hits []manual.Hit) string {
	width := 0
	for _, hit := range hits {
		width = max(width, len(hit.Page))
	}
	list := ""
	for _, hit := range hits {
		about := hit.Page.Title()
		if hit.Heading != "" {
			about += " > " + hit.Heading
		}
		list += fmt.Sprintf("%-*s  %s\n", width, hit.Page, about)
	}
	return list
}
