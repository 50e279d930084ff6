package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/manual"
	"parley/internal/config"
)

// offline runs commands that need no broker.
func offline(t *testing.T) cli { return cli{t, "redis://127.0.0.1:1", "default"} }

// fullCommandTree is the root command with the commands that cobra adds when it runs.
func fullCommandTree() *cobra.Command {
	d := (&app{}).deps()
	root := rootCommand(d)
	addCompletion(d, root, nil)
	root.InitDefaultHelpCmd()
	return root
}

// commandsBelow lists cmd and all its subcommands, depth first.
func commandsBelow(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		if !sub.Hidden {
			all = append(all, commandsBelow(sub)...)
		}
	}
	return all
}

func TestRootHelpGroupsEveryCommand(t *testing.T) {
	t.Parallel()
	for _, cmd := range fullCommandTree().Commands() {
		if cmd.GroupID == "" {
			t.Errorf("%s is in no section: add it with addSection", cmd.CommandPath())
		}
	}
	text := offline(t).table("--help")
	for _, want := range []string{"\nMessages:\n  bulk ", "--redis-ca string", "\n  exit-codes "} {
		if !strings.Contains(text, want) {
			t.Errorf("parley --help lacks %q:\n%s", want, text)
		}
	}
}

func TestHelpBeginsWithTheFirstCommandsAndHasTopics(t *testing.T) {
	t.Parallel()
	s := offline(t)
	first := regexp.MustCompile(`parley \w+`).FindAllString(s.table("--help"), 3)
	if !slices.Equal(first, []string{"parley init", "parley dev", "parley serve"}) {
		t.Errorf("parley --help begins with %q", first)
	}
	for topic, want := range map[string]string{
		"environment": "except --help, --version, --yes, --force and --allow:", "exit-codes": "  8  the awaited job is not done", "urls": "sentinel",
	} {
		if text := s.table("help", topic); !strings.Contains(text, want) {
			t.Errorf("parley help %s lacks %q:\n%s", topic, want, text)
		}
	}
}

func TestSubcommandHelpListsOnlyItsOwnFlags(t *testing.T) {
	t.Parallel()
	for _, cmd := range commandsBelow(fullCommandTree())[1:] {
		text := offline(t).table(append(strings.Fields(cmd.CommandPath())[1:], "--help")...)
		if strings.Contains(text, "--namespace string") || !strings.Contains(text, globalFlagsNote) {
			t.Errorf("%s --help should refer to the global flags without listing them:\n%s", cmd.CommandPath(), text)
		}
	}
}

// An installed user has the binary and no checkout.
func TestHelpRefersOnlyToEmbeddedPages(t *testing.T) {
	t.Parallel()
	texts := []string{config.Sample}
	for _, cmd := range commandsBelow(fullCommandTree()) {
		if cmd.Name() != "docs" {
			texts = append(texts, cmd.Long+"\n"+cmd.LocalFlags().FlagUsages())
		}
	}
	for _, topic := range helpTopics() {
		texts = append(texts, topic.text)
	}
	all := strings.Join(texts, "\n")
	if files := regexp.MustCompile(`docs/\S+|sample\.yaml`).FindAllString(all, -1); files != nil {
		t.Errorf("help names the files %q: refer to parley docs PAGE or parley sample-config", files)
	}
	references := regexp.MustCompile(`(?i)see\sparley\sdocs\s([\w/-]+)`).FindAllStringSubmatch(all, -1)
	if len(references) == 0 {
		t.Fatal("found no reference to a page")
	}
	for _, m := range append(references, []string{1: "upgrading"}, []string{1: "abi"}, []string{1: "json"}) { // errors name these
		if _, found := manual.Find(m[1]); !found {
			t.Errorf("parley docs %s prints no page", m[1])
		}
	}
}

func TestDocsPrintsTheManual(t *testing.T) {
	t.Parallel()
	s := offline(t)
	page := s.table("docs", "filters")
	if !strings.HasPrefix(page, "# ") || !strings.Contains(page, "LIKE") {
		t.Errorf("parley docs filters printed:\n%s", page)
	}
	for _, name := range []string{"reference/filters", "Filters", "docs/reference/filters.md", "../reference/filters.md#actions"} {
		if s.table("docs", name) != page {
			t.Errorf("parley docs %s printed another page", name)
		}
	}
	if list := s.table("docs"); !slices.Contains(strings.Fields(list), "reference/filters") {
		t.Errorf("parley docs printed:\n%s", list)
	}
	if hits := s.table("docs", "deploy", "from", "CI"); !strings.HasPrefix(hits, "guide/") {
		t.Errorf("parley docs deploy from CI printed:\n%s", hits)
	}
	s.refused(2, []string{"docs", "../../plugins/examples/shop/README.md"}, "InvalidValue", "source")
	s.refused(2, []string{"docs", "--canary"}, "InvalidValue", "leave out the dashes")
	s.refused(2, []string{"docs", "filtrs"}, "InvalidValue", "filters")
	s.refused(2, []string{"docs", "filtrs.md"}, "InvalidValue", "filters")
}

func TestSampleConfigPrintsTheSample(t *testing.T) {
	t.Parallel()
	if got := offline(t).table("sample-config"); got != config.Sample {
		t.Errorf("parley sample-config printed:\n%s", got)
	}
}
