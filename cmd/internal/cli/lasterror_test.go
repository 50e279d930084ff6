package cli

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/convert"
)

// TestATableHasNoStacks: of the last error of a dead letter a table shows the first line.
func TestATableHasNoStacks(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	cmd := &cobra.Command{}
	cmd.SetOut(&out)
	p := (&app{stdout: &out}).deps().Out.MessageRows(cmd, true)
	p.Message(convert.Message(&broker.Message{Dead: &broker.DeadLetter{LastError: "Trap: panic: divide by zero\n\ngoroutine 1 [running]:"}}))
	if err := p.End(""); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.Contains(got, "divide by zero …") || strings.Contains(got, "goroutine") {
		t.Errorf("the table is\n%s", got)
	}
}

// TestTheLogHasTheFirstFrame: which line of a plugin panicked is in the log, the stack is with the message.
func TestTheLogHasTheFirstFrame(t *testing.T) {
	t.Parallel()
	const panicked = "Trap: panic: divide by zero\n\ngoroutine 1 [running]:\nmain.handle(0x24c008)\n\tshop/main.go:11 +0x20\n" +
		"parley/sdk.run(0x24c008)\n\tparley/sdk/handler.go:56 +0x3"
	var out bytes.Buffer
	log := slog.New(term.LogHandler(&out, slog.LevelInfo, false))
	log.Warn("rolled back", slog.String("error", panicked))
	if got := out.String(); !strings.Contains(got, `error="Trap: panic: divide by zero, in main.handle(0x24c008) at shop/main.go:11"`) {
		t.Errorf("a failed attempt is logged as %s", got)
	}
	out.Reset()
	log.Error("the plugin does not start", slog.Any("error", errors.New(panicked)))
	if got := out.String(); !strings.Contains(got, "handler.go:56") {
		t.Errorf("a stack that no message keeps is logged as %s", got)
	}
}
