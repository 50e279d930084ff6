package inadmin

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"parley/api"
	"parley/internal/runner/postgres"
	"parley/internal/text/english"
)

// DiagnoseDatabases checks the version and schema of a config file's databases, and the privileges of the role that hosts connect as. It also
// compares the connections that so many hosts with that file may open with the limits of PostgreSQL. It changes nothing.
func DiagnoseDatabases(ctx context.Context, databases []postgres.Options, hosts int) (findings []api.Finding) {
	found := make([]postgres.Diagnosis, len(databases))
	perHost := map[string]int{} // by server
	for i, opt := range databases {
		found[i] = postgres.Diagnose(ctx, opt.URL, opt.Namespace)
		perHost[found[i].Server] += cmp.Or(opt.MaxConnections, postgres.DefaultMaxConnections)
	}
	for i, opt := range databases {
		d, check := &found[i], "database "+opt.Name
		if findings = append(findings, databaseFindings(check, d)...); d.Problem == nil {
			own := cmp.Or(opt.MaxConnections, postgres.DefaultMaxConnections)
			findings = append(findings, connectionsFinding(check, d, max(hosts, 1), perHost[d.Server], own))
		}
	}
	return findings
}

// crowdedShare is the part of PostgreSQL's connections above which doctor warns.
const crowdedShare = 0.8

// connectionsFinding takes the connections of one host: to the whole server, and to this database.
func connectionsFinding(check string, d *postgres.Diagnosis, hosts, toServer, toDatabase int) api.Finding {
	f := api.Finding{Check: check + " connections", Level: api.LevelOK}
	demand := func(each int) string {
		return fmt.Sprintf("up to %d (%s with %d)", hosts*each, english.Plural(hosts, "host"), each)
	}
	const lower = "lower max_connections under databases in the config file, or "
	switch {
	case d.Pooled:
		f.Value = demand(toServer) + ", to a pooler"
	case d.OwnLimit >= 0 && hosts*toDatabase > d.OwnLimit:
		f.Level, f.Value = api.LevelWarning, fmt.Sprintf("%s; the role or database allows %d", demand(toDatabase), d.OwnLimit)
		f.Advice = "attempts will be postponed: " + lower + "raise the CONNECTION LIMIT"
	default:
		f.Value = fmt.Sprintf("%s of %d; other programs have %d", demand(toServer), d.ConnectionLimit, d.OtherConnections)
		if float64(hosts*toServer+d.OtherConnections) > crowdedShare*float64(d.ConnectionLimit) {
			f.Level, f.Advice = api.LevelWarning, "busy hosts can lock other programs out: "+lower+"raise PostgreSQL's max_connections, or use PgBouncer"
		}
	}
	return f
}

func databaseFindings(check string, d *postgres.Diagnosis) []api.Finding {
	if d.Problem != nil {
		return []api.Finding{{Check: check, Level: api.LevelError, Value: "unusable", Advice: d.Problem.Error()}}
	}
	server := api.Finding{Check: check, Level: api.LevelOK, Value: "PostgreSQL " + d.ServerVersion + ", schema up to date"}
	if d.AsyncCommit {
		server.Level, server.Advice = api.LevelWarning, "a crash can lose commits whose messages are already consumed: turn on synchronous_commit and fsync"
	}
	role := api.Finding{Check: check + " role", Level: api.LevelOK, Value: d.Role + " cannot reach Parley's tables"}
	if len(d.Exposed) > 0 {
		role.Level, role.Value = api.LevelWarning, fmt.Sprintf("%s can reach parley.%s", d.Role, strings.Join(d.Exposed, ", parley."))
		role.Advice = "a plugin's SQL could forge receipts or send past its grants: let hosts connect as a role that is no superuser and has no privilege on these tables, and migrate with --owner-url"
	}
	findings := []api.Finding{server, role}
	if d.SlowSearch != "" {
		findings = append(findings, api.Finding{Check: check + " history", Level: api.LevelWarning, Value: "no text index", Advice: d.SlowSearch})
	}
	if d.OddEncoding != "" {
		findings = append(findings, api.Finding{
			Check: check + " encoding", Level: api.LevelWarning, Value: d.OddEncoding,
			Advice: "the job history cannot store ids, or search for words, with other characters: keep it in a database with the encoding UTF8",
		})
	}
	return findings
}
