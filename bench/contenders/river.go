package contenders

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"parley/bench/measure"
)

// River fetches as many jobs at once as it has idle workers, so it is fastest with far more workers than connections.
const (
	riverUpdateWorkers = 100
	riverEmptyWorkers  = 2000 // as in its own benchmark
	riverFetchCooldown = 2 * time.Millisecond
)

type riverJob struct {
	Account int `json:"account"`
}

func (riverJob) Kind() string { return "bench" }

type riverDrain struct {
	db      *scratchDatabase
	client  *river.Client[pgx.Tx]
	updates bool
	want    int
	worked  atomic.Int64
}

func openRiver(updates bool) func(context.Context, string) (measure.Side, error) {
	return func(ctx context.Context, _ string) (measure.Side, error) {
		db, err := newScratchDatabase(ctx)
		if err != nil {
			return nil, err
		}
		r, workers, concurrency := &riverDrain{db: db, updates: updates}, river.NewWorkers(), riverEmptyWorkers
		if updates {
			concurrency = riverUpdateWorkers
		}
		river.AddWorker(workers, river.WorkFunc(r.work))
		r.client, err = river.NewClient(riverpgxv5.New(db.Pool), &river.Config{
			Workers: workers, Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: concurrency}},
			FetchCooldown: riverFetchCooldown, FetchPollInterval: 10 * riverFetchCooldown, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			return nil, errors.Join(err, db.drop())
		}
		return r, nil
	}
}

func (r *riverDrain) work(ctx context.Context, job *river.Job[riverJob]) error {
	defer r.worked.Add(1)
	if !r.updates {
		return nil
	}
	return pgx.BeginFunc(ctx, r.db, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, updateAccount, job.Args.Account); err != nil {
			return err
		}
		_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
		return err
	})
}

// Prepare implements measure.Side.
func (r *riverDrain) Prepare(ctx context.Context, n int) error {
	r.want = n
	migrator, err := rivermigrate.New(riverpgxv5.New(r.db.Pool), &rivermigrate.Config{Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	if err != nil {
		return err
	}
	jobs := make([]river.InsertManyParams, n)
	for i := range jobs {
		jobs[i].Args = riverJob{Account: i % accounts}
	}
	if _, err := r.client.InsertManyFast(ctx, jobs); err != nil {
		return err
	}
	return r.db.settle(ctx)
}

// Run implements measure.Side. It asks the database only at the end, because counting would slow River down.
func (r *riverDrain) Run(ctx context.Context) error {
	if err := r.client.Start(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	return measure.Until(ctx, 5*time.Millisecond, func() error {
		if worked := int(r.worked.Load()); worked < r.want {
			return fmt.Errorf("%d of %d jobs are worked", worked, r.want)
		}
		return r.db.want(ctx, "SELECT count(*) FROM river_job WHERE state IN ('available', 'running', 'retryable')", 0)
	})
}

// Verify implements measure.Side.
func (r *riverDrain) Verify(ctx context.Context) error {
	if r.updates {
		return r.db.want(ctx, "SELECT sum(balance) FROM accounts", r.want)
	}
	return r.db.want(ctx, "SELECT count(*) FROM river_job WHERE state = 'completed'", r.want)
}

// Close implements measure.Side.
func (r *riverDrain) Close() error {
	return errors.Join(r.client.Stop(context.Background()), r.db.drop())
}
