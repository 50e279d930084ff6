package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
)

// confirmation is asked for by what destroys, or moves many messages at once:
// on a terminal by a question, else by --yes.
type confirmation struct {
	out *console
	yes bool
}

// flag adds --yes. The environment cannot give it (see prepare): it would
// answer for everybody who comes after.
func (c *confirmation) flag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&c.yes, "yes", false, "skip the confirmation prompt; required when not running in a terminal")
}

// possible refuses a command that nobody has confirmed or can confirm, before
// it connects.
func (c *confirmation) possible(what string) error {
	if c.yes || c.out.onTerminal() {
		return nil
	}
	return usage("pass --yes to confirm in a non-interactive session: this %s", what)
}

// ask returns nil when somebody means what is said. From then on an interrupt
// ends the program at once: what waits for the answer reads for ever, and each
// step of what follows is whole.
func (c *confirmation) ask(format string, args ...any) error {
	if c.yes {
		return nil
	}
	signal.Reset(os.Interrupt, syscall.SIGTERM)
	if err := printf(c.out.stderr, "This %s.\nType yes to continue: ", fmt.Sprintf(format, args...)); err != nil {
		return err
	}
	answer, err := bufio.NewReader(c.out.stdin).ReadString('\n')
	if err != nil || strings.TrimSpace(answer) != "yes" {
		return fmt.Errorf("not confirmed; nothing was changed")
	}
	return nil
}
