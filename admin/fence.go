package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/english"
)

// fenceFindings lists, for each database, the queues that a restart of Redis would hold back.
func fenceFindings(ctx context.Context, opt client.Options) []api.Finding {
	findings, err := listFences(ctx, opt)
	if err != nil {
		return []api.Finding{{Check: "fence", Level: api.LevelWarning, Value: "unknown", Advice: "it could not be checked: " + err.Error()}}
	}
	return findings
}

func listFences(ctx context.Context, opt client.Options) (findings []api.Finding, err error) {
	c, err := client.Open(ctx, opt)
	if err != nil {
		return nil, err
	}
	defer func() { _ = c.Close() }()
	holds, err := c.Broker().Fences().Holds(ctx)
	if err != nil {
		return nil, err
	}
	reports, err := c.Broker().Databases(ctx)
	for _, hold := range holds {
		f := api.Finding{Check: "fence " + hold.Database, Level: api.LevelOK, Value: "after a restart, it holds back " + someOf(hold.Queues)}
		if hold.IsRaised {
			f.Level, f.Value = api.LevelWarning, "Redis has restarted or failed over, and it holds back "+someOf(hold.Queues)
			f.Advice = "if this lasts, parley database list says why"
		}
		switch i := slices.IndexFunc(reports, func(r broker.DatabaseReport) bool { return r.Name == hold.Database }); {
		case i < 0:
			f.Level = api.LevelWarning
			f.Advice = "no host has this database: start one, or if it is no longer in use, run parley database lift-fence " + english.ShellWord(hold.Database)
		case reports[i].FenceIsLate && !hold.IsRaised:
			f.Level, f.Advice = api.LevelWarning, "its hosts' scripts cannot call INFO, so the fence rises only when a host reconnects: see parley docs failover"
		}
		findings = append(findings, f)
	}
	return findings, err
}

func someOf(queues []string) string {
	const named = 5
	if len(queues) <= named {
		return strings.Join(queues, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(queues[:named], ", "), len(queues)-named)
}
