package cmdutil

import (
	"bufio"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/term"
)

// Confirmation is asked for by what destroys, or moves many messages at once:
// on a terminal by a question, else by --yes.
type Confirmation struct {
	Out *term.Console
	Yes bool
}

// Flag registers --yes on cmd.
func (c *Confirmation) Flag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.Yes, "yes", false, "skip the confirmation prompt; required when not running in a terminal")
}

// Require refuses a command that nobody has confirmed or can confirm, before
// it connects.
func (c *Confirmation) Require(what string) error {
	if c.Yes || c.Out.OnTerminal() {
		return nil
	}
	return Usagef("pass --yes to confirm in a non-interactive session: this %s", what)
}

// Ask returns nil when somebody means what is said. From then on an interrupt
// ends the program at once: what waits for the answer reads for ever, and each
// step of what follows is whole.
func (c *Confirmation) Ask(format string, args ...any) error {
	if c.Yes {
		return nil
	}
	signal.Reset(os.Interrupt, syscall.SIGTERM)
	if err := term.Printf(c.Out.Stderr, "This %s.\nIt acts on %s.\nType yes to continue: ", fmt.Sprintf(format, args...), c.Out.Target); err != nil {
		return err
	}
	answer, err := bufio.NewReader(c.Out.Stdin).ReadString('\n')
	if err != nil || strings.TrimSpace(answer) != "yes" {
		return fmt.Errorf("not confirmed; nothing was changed")
	}
	return nil
}
