package measure

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// echoing sends one ECHO to each of its own servers.
type echoing struct {
	lossy
	servers []*Server
}

func (e *echoing) RedisServers() []*Server { return e.servers }

func (e *echoing) Run(ctx context.Context) error {
	for _, server := range e.servers {
		if err := server.client.Echo(ctx, "x").Err(); err != nil {
			return err
		}
	}
	return nil
}

func TestProfileHasTheCommandsOfASidesOwnServers(t *testing.T) {
	side := &echoing{servers: []*Server{startServer(t), startServer(t)}}
	work := Workload{
		Name: "echo", Kind: Rate, Count: 1, Profile: filepath.Join(t.TempDir(), "new"),
		Open: func(context.Context, string) (Side, error) { return side, nil },
	}
	if _, err := Run(t.Context(), startServer(t), work, time.Minute); err != nil {
		t.Fatal(err)
	}
	commands, err := os.ReadFile(filepath.Join(work.Profile, "echo.commands"))
	if n := strings.Count(string(commands), "cmdstat_echo:calls=1,"); err != nil || n != 2 {
		t.Errorf("%d of 2 servers are in the statistics (%v):\n%s", n, err, commands)
	}
}
