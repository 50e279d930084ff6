package term

import (
	"io"
	"os"
	"strings"

	"golang.org/x/term"
)

// DefaultWidth is how wide a terminal is that does not tell.
const DefaultWidth = 80

// screen is what an output can show.
type screen struct {
	width int  // characters a line; 0: any number, since it is no terminal or --wide was given
	color bool // it understands colours, and they are wanted (no-color.org)
}

// screen finds out what w can show.
func (c *Console) screen(w io.Writer) screen {
	s := screen{width: WidthOf(w)}
	s.color = s.width > 0 && c.SupportsEscapes(w) && c.Settings.Getenv("NO_COLOR") == ""
	if c.Settings.Wide {
		s.width = 0
	}
	return s
}

// say writes a sentence, over as many lines as it takes.
func (s screen) say(w io.Writer, text string) error {
	lines := []string{text}
	if s.width > 0 {
		lines = WrapWords(text, s.width)
	}
	return WriteText(w, strings.Join(lines, "\n")+"\n")
}

// SupportsEscapes reports whether w is a terminal that can be told to go back or to
// change colours.
func (c *Console) SupportsEscapes(w io.Writer) bool {
	return isTerminal(w) && c.Settings.Getenv("TERM") != "dumb"
}

func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// WidthOf is how many characters a line of w takes, 0 when it is no terminal.
func WidthOf(w io.Writer) int {
	if !isTerminal(w) {
		return 0
	}
	width, _, err := term.GetSize(int(w.(*os.File).Fd()))
	if err != nil || width < 1 {
		return DefaultWidth
	}
	return width
}
