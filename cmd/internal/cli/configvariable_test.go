package cli

import (
	"os"
	"strings"
	"testing"
)

func TestTheConfigVariableNamesAFileAndDevIgnoresIt(t *testing.T) {
	t.Setenv("PARLEY_CONFIG", "host.yaml")
	for command, want := range map[string]string{"plugin replay": "host.yaml", "deadletter show": "host.yaml", "dev": "[]"} {
		cmd, _, err := rootCommand((&app{getenv: os.Getenv}).deps()).Find(strings.Fields(command))
		if err == nil {
			err = cmd.ParseFlags(nil)
		}
		if err == nil {
			err = cmd.Root().PersistentPreRunE(cmd, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := cmd.Flag("config").Value.String(); got != want {
			t.Errorf("%s has --config %s, want %s", command, got, want)
		}
	}
}
