package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// insertOne is the handler that a batch is compared with. failing says what it does about a bad row.
func insertOne(failing string) parley.HandlerFunc {
	return func(ctx context.Context, m *parley.Message) error {
		_, err := m.Tx().Exec(ctx, "INSERT INTO events VALUES ($1)", string(m.Body))
		if err != nil && failing == "dead-letter" {
			return parley.DeadLetter("Bad", err.Error())
		}
		return err
	}
}

// insertBatch finds the bad rows as plugins/examples/events does.
func insertBatch(failing string) (store parley.BatchFunc) {
	store = func(ctx context.Context, batch []*parley.Message) error {
		tx, bodies := batch[0].Tx(), make([]string, len(batch))
		for i, m := range batch {
			bodies[i] = string(m.Body)
		}
		must(tx.Exec(ctx, "SAVEPOINT bulk"))
		_, err := tx.Exec(ctx, "INSERT INTO events SELECT unnest($1::text[])", bodies)
		if err == nil {
			return nil
		}
		must(tx.Exec(ctx, "ROLLBACK TO bulk"))
		switch half := len(batch) / 2; {
		case half > 0:
			check(store(ctx, batch[:half]))
			return store(ctx, batch[half:])
		case failing == "dead-letter":
			return batch[0].DeadLetter("Bad", err.Error())
		}
		return batch[0].Retry(err)
	}
	return store
}

// BenchmarkBatches reports the CPU time of the host, Redis and PostgreSQL for each INSERT with top 100, against single messages. The targets
// are 0.2, and 0.33 with 1 % bad rows. A retried row fails twice.
func BenchmarkBatches(b *testing.B) {
	const messages = 4000
	server, redis := pgtest.Start(b), redistest.Start(b)
	pg, c := server.NewDatabase(b, "CREATE TABLE events (body text CHECK (body <> 'bad'))"), openAt(b, redis.URL())
	must(postgres.Migrate(b.Context(), pg.OwnerURL, c.Namespace(), pg.Name, false))
	url := filepath.Join(b.TempDir(), "url")
	check(os.WriteFile(url, []byte(pg.URL), 0o600))
	config := fmt.Sprintf("databases: [{name: shop, url: 'file:%s'}]\nqueues: [{name: in, max_delivery_count: 2, retry: {initial: 0s}}]", url)
	info := redis.Client(b)
	cpu := func() float64 {
		used := must(info.InfoMap(b.Context(), "cpu").Result())["CPU"]
		return (cputime.Used(b) + server.CPU()).Seconds() + must(strconv.ParseFloat(used["used_cpu_user"], 64)) + must(strconv.ParseFloat(used["used_cpu_sys"], 64))
	}
	microsPerMessage := func(failing string, h parley.Handler, options ...parley.HandlerOption) float64 {
		s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: config})
		s.Handle("in", h, append(options, parley.Database("shop"))...)
		check(s.Start(b.Context()))
		defer func() { check(s.Shutdown(context.Background())) }()
		all := slices.Repeat([]broker.Outgoing{{Body: []byte(`{"device": "boiler", "reading": 21.5}`)}}, 1000)
		bad := int64(0)
		for i := 37; failing != "good" && i < len(all); i += 100 {
			all[i].Body, bad = []byte("bad"), bad+1
		}
		drain := func(thousands int64) {
			for range thousands {
				must(inclient.Store(c).Send(b.Context(), "in", all...))
			}
			for n := (broker.Counts{Total: 1}); n.Total > n.DeadLetter; n = must(inclient.Store(c).Queue(b.Context(), "in")).Counts {
				<-time.After(20 * time.Millisecond)
			}
			if dead := must(inclient.Store(c).Queue(b.Context(), "in")).Counts.DeadLetter; dead != bad*thousands {
				b.Fatalf("%d dead letters, want %d", dead, bad*thousands)
			}
			must(inclient.Store(c).Purge(b.Context(), "in/$DeadLetterQueue"))
		}
		drain(1) // opens the connections
		before := cpu()
		drain(messages / 1000)
		return (cpu() - before) * 1e6 / messages
	}
	for _, failing := range []string{"good", "retry", "dead-letter"} {
		b.Run(failing, func(b *testing.B) {
			var singles, ratios []float64
			for b.Loop() {
				single := microsPerMessage(failing, insertOne(failing))
				batched := microsPerMessage(failing, insertBatch(failing), parley.Top(100), parley.BatchWait(0))
				singles, ratios = append(singles, single), append(ratios, batched/single)
			}
			b.ReportMetric(slices.Sorted(slices.Values(singles))[len(singles)/2], "µs/single")
			b.ReportMetric(slices.Sorted(slices.Values(ratios))[len(ratios)/2], "batched/single")
			b.ReportMetric(0, "ns/op")
		})
	}
}
