package cli

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// globalFlagsNote replaces the list of global flags in a subcommand's help, where it would crowd out the command's own flags.
const globalFlagsNote = `Use "parley --help" for global flags such as --redis, --namespace and -o json.`

// help prints what cobra does, in lines that a terminal has room for.
func help(cmd *cobra.Command, _ []string) {
	w := cmd.OutOrStdout()
	text := strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short)) + pathText(cmd)
	usage := strings.TrimLeft(cmd.UsageString(), "\n")
	if cmd.HasParent() {
		usage = strings.Replace(usage, "Global Flags:\n"+strings.TrimRight(cmd.InheritedFlags().FlagUsages(), " \n"), globalFlagsNote, 1)
	} else {
		usage = strings.Replace(usage, "\nFlags:\n", topicList()+"\nFlags:\n", 1)
	}
	if cmd.HasAvailableSubCommands() { // alone it is a usage error
		usage = strings.Replace(usage, "\n  "+cmd.UseLine()+"\n", "\n", 1)
	}
	if width := term.WidthOf(w); width > 0 {
		text, usage = wrapLines(paragraphs(text), width), wrapLines(usage, width)
	}
	_ = term.WriteText(w, text+"\n\n"+usage)
}

func topicList() string {
	list := "\nHelp topics (parley help TOPIC):\n"
	for _, topic := range helpTopics() {
		list += fmt.Sprintf("  %-14s %s\n", topic.name, topic.summary)
	}
	return list
}

func writeTopic(w io.Writer, topic helpTopic) error {
	if width := term.WidthOf(w); width > 0 {
		return term.WriteText(w, wrapLines(paragraphs(topic.text), width))
	}
	return term.WriteText(w, topic.text+"\n")
}

// helpCommand differs from cobra's: it has topics, and fails for an unknown command.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND...]",
		Short: "Show help for a command or a topic",
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, topic := range helpTopics() {
				if len(args) == 1 && args[0] == topic.name {
					return writeTopic(cmd.OutOrStdout(), topic)
				}
			}
			found, rest, err := cmd.Root().Find(args)
			if err != nil {
				return cmdutil.UnknownCommand(cmd.Root(), args[0])
			}
			if len(rest) > 0 && found.HasSubCommands() {
				return cmdutil.UnknownCommand(found, rest[0])
			}
			found.InitDefaultHelpFlag()
			return found.Help()
		},
	}
}

// paragraphs joins the lines of each paragraph; what is indented keeps its lines.
func paragraphs(text string) string {
	return regexp.MustCompile(`([^\n])\n([^\s])`).ReplaceAllString(text, "$1 $2")
}

// described is what stands before the description of a flag or a command.
var described = regexp.MustCompile(`^ +\S.*?   *`)

// wrapLines folds lines that are too long, each below where its text began.
func wrapLines(text string, width int) string {
	var b strings.Builder
	for _, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		indent := len(described.FindString(line))
		if indent == 0 || width-indent < term.LeastText {
			indent = len(line) - len(strings.TrimLeft(line, " "))
		}
		parts := term.WrapWords(line[indent:], width-indent)
		b.WriteString(line[:indent] + strings.Join(parts, "\n"+strings.Repeat(" ", indent)) + "\n")
	}
	return strings.TrimSuffix(b.String(), "\n") + "\n"
}
