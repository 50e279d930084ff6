package admin

import (
	"fmt"
	"strings"

	"parley/api"
	"parley/broker/redisbroker"
	"parley/internal/text/english"
)

// fenceFindings lists, for each database, the queues that a restart of Redis would hold back.
func fenceFindings(info *redisbroker.NamespaceInfo) (findings []api.Finding) {
	for _, hold := range info.Holds {
		f := api.Finding{Check: "fence " + hold.Database, Level: api.LevelWarning, Value: "after a restart, it holds back " + someOf(hold.Queues)}
		if hold.IsRaised {
			f.Value = "it holds back " + someOf(hold.Queues) + " now"
		}
		switch {
		case !hold.HasHost:
			f.Advice = "no host has this database: start one, or if it is no longer in use, run " + english.Command("database lift-fence %s", hold.Database)
		case hold.IsLate:
			f.Advice = "its hosts' scripts cannot call INFO, so the fence rises whenever a host reconnects or starts, and only then: see parley docs failover"
		case hold.IsRaised:
			f.Advice = "Redis has restarted or failed over; if this lasts, parley database list says why. Narrower grants hold fewer queues: see parley docs failover"
		default:
			f.Level = api.LevelOK
		}
		findings = append(findings, f)
	}
	return findings
}

func someOf(queues []string) string {
	const named = 5
	if len(queues) <= named {
		return strings.Join(queues, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(queues[:named], ", "), len(queues)-named)
}
