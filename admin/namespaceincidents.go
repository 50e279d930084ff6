package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/text/english"
)

// NamespaceIncidents returns the incidents of Redis, the databases and the hosts. Those of a queue are in its Incidents. A scoped principal gets none.
func (a *Admin) NamespaceIncidents(ctx context.Context) ([]api.Incident, error) {
	if err := mayList(ctx); err != nil || !principal(ctx).Unscoped() {
		return nil, err
	}
	var list incidentList
	limited, cancel := context.WithTimeout(ctx, memoryTimeout)
	defer cancel()
	servers, _ := a.broker.ServerMemory(limited) // reading its queues reports an unreachable server
	for _, s := range servers {
		health := api.HealthLowMemory
		if isFull(s) {
			health = api.HealthBlocked
		}
		if warning := memoryWarning(s); warning != "" {
			list.add(health, runbookRedisFull, s.Addr+" is short of memory", warning, memoryAdvice)
		}
	}
	if err := a.broker.CheckWritable(limited); err != nil && limited.Err() == nil && !errors.Is(err, broker.ErrRights) { // a reader may lack the permission
		list.add(api.HealthBlocked, runbookRedisDown, "Redis rejects writes", err.Error(), "restore its replicas, or point the hosts at the master")
	}
	if masters := a.broker.SnapshotsOnly(limited); masters != nil {
		list.add(api.HealthFailing, runbookSnapshots, "Redis keeps only snapshots",
			someOf(masters)+" has no append-only file and no replica, so a crash loses the messages since its last snapshot", appendOnlyAdvice)
	}
	databases, databasesErr := a.broker.Databases(ctx)
	for i := range databases {
		list = append(list, databaseIncidents(&databases[i])...)
	}
	hosts, settingsErr := a.hostReports(ctx)
	losses, lossesErr := a.losses.get(ctx, time.Now().Add(-lossesFreshFor), a.readLosses)
	if lossesErr == nil && settingsErr == nil {
		list = append(list, lossIncidents(losses.value, hosts)...)
	}
	return append(list, hostIncidents(hosts)...), cmp.Or(databasesErr, settingsErr, lossesErr)
}

func databaseIncidents(d *model.DatabaseReport) (list incidentList) {
	title := "Database " + d.Name + " needs attention"
	switch {
	case d.Error != "":
		list.add(api.HealthBlocked, runbookDatabase, title, english.Truncate(d.Error, maxErrorText), "remove that cause; its messages are postponed, and hosts reconnect by themselves")
	case d.RewoundQueues > 0:
		list.add(api.HealthFailing, runbookDatabase, title, "Redis has lost committed effects of "+english.Plural(d.RewoundQueues, "queue"),
			"check the queues of parley events --type receipts_lost against your tables")
	case d.StuckRows > 0:
		cause := "The broker rejects " + english.Plural(d.StuckRows, "row") + " of its outbox"
		if len(d.Stuck) > 0 {
			cause += ": " + english.Truncate(d.Stuck[0].Error, maxErrorText)
		}
		list.add(api.HealthFailing, runbookDatabase, title, cause, "remove the causes that parley database stuck lists")
	case d.OutboxLag >= lagThreshold:
		list.add(api.HealthLagging, runbookDatabase, title, "The oldest row of its outbox has waited "+english.Duration(d.OutboxLag), "check that a running host has outbox: on")
	}
	if d.PendingFor >= lagThreshold {
		list.add(api.HealthLagging, runbookDatabase, title, "The effects of "+english.Plural(d.PendingReceipts, "committed transaction")+" are pending",
			"release the lock of their session, free memory in Redis, or "+asManager+"create their queue again")
	}
	if d.FenceIsLate {
		list.add(api.HealthFailing, runbookFenced, "Database "+d.Name+" has a late recovery fence",
			"Scripts cannot call INFO, so after a failover jobs can run before its commits are restored", "grant the hosts' Redis user +info, and restart them")
	}
	return list
}

const namedDifferences = 3

// harmOf ranks highest what fails attempts on some hosts: a missing grant, above all one of a queue, a service, an API or a database.
func harmOf(d api.HostDifference) int {
	_, grant, isGrant := strings.Cut(d.Setting, ": capability ")
	switch {
	case d.Setting == "environment":
		return 3
	case strings.Contains(grant, ":"):
		return 2
	case isGrant:
		return 1
	}
	return 0
}

// lostDeployIncidents goes by the host that knows of the most.
func lostDeployIncidents(hosts []hostsettings.Report) (list incidentList) {
	var lost hostsettings.LostDeploys
	for i := range hosts {
		if hosts[i].LostDeploys.Count > lost.Count {
			lost = hosts[i].LostDeploys
		}
	}
	var steps []string
	for _, l := range lost.First {
		switch {
		case l.HasVersion && l.Digest == "":
			steps = append(steps, "deploy "+l.Plugin+" and set its values")
		case l.HasVersion:
			steps = append(steps, "deploy version "+model.ShortDigest(l.Digest)+" of "+l.Plugin)
		case l.HasRollback:
			steps = append(steps, "end the trial of "+l.Plugin)
		}
		if l.HasValues {
			steps = append(steps, "set the values of "+l.Plugin)
		}
	}
	if more := lost.Count - len(lost.First); more > 0 {
		steps = append(steps, "do the same for "+english.Plural(more, "more plugin"))
	}
	if lost.Count > 0 {
		list.add(api.HealthFailing, runbookLostDeploys, "Redis has lost changes of "+english.Plural(lost.Count, "plugin"),
			"It went back to an earlier state, so hosts may run an outdated version, different ones or none", asDeployer+strings.Join(steps, ", ")+" again")
	}
	return list
}

func hostIncidents(hosts []hostsettings.Report) (list incidentList) {
	list = lostDeployIncidents(hosts)
	if failed := hostsettings.FailedReloads(hosts); len(failed) > 0 {
		list.add(api.HealthFailing, runbookReload, "A reload failed", "The config file was rejected on "+someOf(failed)+", which keeps its previous config",
			"fix the error that its log names, and reload it; a restart would fail")
	}
	if differences := hostsettings.Differences(hosts); len(differences) > 0 {
		slices.SortStableFunc(differences, func(a, b api.HostDifference) int { return harmOf(b) - harmOf(a) })
		var described []string
		for _, d := range differences[:min(len(differences), namedDifferences)] {
			described = append(described, describeDifference(d))
		}
		cause := strings.Join(described, ". Also, ")
		if more := len(differences) - len(described); more > 0 {
			cause += ", and " + english.Plural(more, "more difference")
		}
		list.add(api.HealthFailing, runbookHostsDiffer, "Hosts have different config files", cause, "give them the same file, and reload or restart them")
	}
	var failing []string
	for i := range hosts {
		if hosts[i].ExportFails {
			failing = append(failing, hosts[i].Host)
		}
	}
	if len(failing) > 0 {
		list.add(api.HealthFailing, runbookTelemetry, "Telemetry is not exported", "The OTLP collector is away or rejects the exports of "+someOf(failing),
			"bring it back; the host's log has its answer, and messages are not affected")
	}
	return list
}

const (
	lossSpan       = 10 * time.Minute
	lossesFreshFor = 5 * time.Second
	lossNoticeTime = 30 * time.Second // at most this long after a crash, another host emits its event
)

// readLosses returns the latest event host_lost of each host that has recently died or stalled, oldest first.
func (a *Admin) readLosses(ctx context.Context, _ []broker.Event) (losses []broker.Event, err error) {
	const most = 100
	hosts, err := a.broker.ListHosts(ctx)
	if err != nil {
		return nil, err
	}
	queues := []string{""} // a host that has died has an event in the namespace, and one that has stalled knows on which queues
	for _, h := range hosts {
		for i := range h.Monitors {
			if m := &h.Monitors[i]; m.LeaseLosses > 0 {
				queues = append(queues, broker.ParsePath(m.Queue).Entity)
			}
		}
	}
	err = a.broker.Events(ctx, broker.EventQuery{Queues: queues, Types: []string{"host_lost"}, Within: lossSpan, Last: most}, func(e broker.Event) bool {
		isSame := func(earlier broker.Event) bool { return lostHost(earlier) == lostHost(e) }
		if at := slices.IndexFunc(losses, isSame); at < 0 || e.Queue == "" || losses[at].Queue != "" { // only the namespace's event counts the other hosts
			losses = append(slices.DeleteFunc(losses, isSame), e)
		}
		return true
	})
	return losses, err
}

func lostHost(e broker.Event) string { return fmt.Sprint(e.Fields["host"]) }

// lossIncidents leaves out a single loss after which a host has started. One that was only restarted adds none to the others.
func lossIncidents(losses []broker.Event, live []hostsettings.Report) (list incidentList) {
	if len(losses) == 0 {
		return nil
	}
	last := losses[len(losses)-1]
	others, _ := strconv.Atoi(fmt.Sprint(last.Fields["other_hosts"])) // 0 if the event does not say
	isReplaced := slices.ContainsFunc(live, func(h hostsettings.Report) bool {
		isAdditional := h.Started.Before(last.Time) || len(live) > others
		return isAdditional && h.Started.After(last.Time.Add(-lossNoticeTime)) && !slices.Contains(h.Peers, lostHost(last))
	})
	cause := lostHost(last) + " died or stalled in the last " + english.Duration(lossSpan)
	switch {
	case len(losses) > 1:
		list.add(api.HealthFailing, runbookHostLost, english.Plural(len(losses), "host")+" were lost", "Most recently, "+cause, "check their logs and the kernel's OOM log")
	case !isReplaced:
		list.add(api.HealthFailing, runbookHostLost, "A host was lost", cause, "start a new one, and check the old one's log and the kernel's OOM log")
	}
	return list
}
