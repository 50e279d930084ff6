package postgres

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/model/fence"
	"parley/internal/system/sleep"
)

// Defaults of Options.
const (
	DefaultHorizon        = time.Minute
	DefaultInboxRetention = 7 * 24 * time.Hour
	DefaultMaxConnections = 20
)

// Broker is what the protocol needs of the broker. *redisbroker.Broker implements it.
type Broker interface {
	model.Receipts
	host.EffectChecker
	model.Peeker
	// Queue returns the state of a queue.
	Queue(ctx context.Context, name string) (broker.QueueInfo, error)
	// ReportDatabase publishes the state of the receipts and the outbox.
	ReportDatabase(ctx context.Context, r model.DatabaseReport) error
	// NamespaceIdentity distinguishes the namespace from one of the same name on another server.
	NamespaceIdentity(ctx context.Context) (string, error)
	// RecoveryOf returns nil unless queues wait behind the recovery fence for a sweep of d.
	RecoveryOf(ctx context.Context, d *fence.Database) (model.Recovery, error)
	// ReportLostReceipts emits the event receipts_lost.
	ReportLostReceipts(ctx context.Context, database, queue string, appliedAt time.Time) error
}

// Options describes one database.
type Options struct {
	Name      string
	URL       string
	Namespace string
	schema    schema
	// ReadURL, if set, returns the current URL for each new connection, so that a password can be rotated. It must name the same database.
	ReadURL func() (string, error)

	Outbox       bool     // relay parley.outbox
	OutboxQueues []string // the queues and topics that it may send to, each a name or a prefix with *; empty allows all

	// MaxConnections bounds the connections of the Database and all its inboxes. Three of them are set aside for Run.
	MaxConnections int
	idleTime       time.Duration // after which an unused connection closes

	// Horizon is how long a receipt is kept after Redis has applied it, and so how many of its last writes Redis may lose.
	// It must be at least twice the hosts' lease.
	Horizon time.Duration
	// InboxRetention is how long a handled message is recognized.
	InboxRetention time.Duration
	Log            *slog.Logger // nil discards
}

// Database is one PostgreSQL database of a host.
type Database struct {
	opt    Options
	broker Broker
	pool   *pgxpool.Pool // for sweeps, cleanup and the relay
	hurry  chan struct{} // asks for a sweep now

	history   *history
	owner     ownership
	scopes    scopes
	login     login
	relays    relayCounts
	unapplied sync.Map // by queue, the receiptName of the last outbox rows if it is not applied

	attemptPool *pgxpool.Pool // for the inboxes
	shares      shares        // of attemptPool
	tenants     atomic.Uint64 // the last session.tenant
}

// defaultIdleTime is short, because connections that a burst has left open can lock other clients out.
const defaultIdleTime = 10 * time.Second

// maintenanceConnections are shared by the tasks of Run, each of which needs one for a short step at a time. Attempts never get them.
const maintenanceConnections = 3

// Open returns a Database without connecting to it, so that a host can start during an outage.
func Open(b Broker, opt Options) (*Database, error) {
	opt.Horizon, opt.InboxRetention = cmp.Or(opt.Horizon, DefaultHorizon), cmp.Or(opt.InboxRetention, DefaultInboxRetention)
	opt.Log = cmp.Or(opt.Log, slog.New(slog.DiscardHandler)).With("database", opt.Name)
	opt.MaxConnections, opt.idleTime = cmp.Or(opt.MaxConnections, DefaultMaxConnections), cmp.Or(opt.idleTime, defaultIdleTime)
	if opt.MaxConnections <= maintenanceConnections {
		return nil, broker.ErrInvalid.With("database %s: MaxConnections is %d, and must be at least %d", opt.Name, opt.MaxConnections, maintenanceConnections+1)
	}
	d := &Database{opt: opt, broker: b, hurry: make(chan struct{}, 1), shares: shares{size: opt.MaxConnections - maintenanceConnections}}
	d.history = newHistory(d)
	var err error
	if d.pool, err = d.newPool(maintenanceConnections); err != nil {
		return nil, err
	}
	if d.attemptPool, err = d.newPool(d.shares.size); err != nil {
		d.pool.Close()
		return nil, err
	}
	return d, nil
}

// Ping connects, and returns broker.ErrDatabaseSchema if the schema is missing, too old, or that of another namespace or Redis.
// If another Redis used the database last, it waits to see whether that one's hosts still run.
func (d *Database) Ping(ctx context.Context) error { return d.awaitOwnership(ctx) }

// Run sweeps receipts, deletes old inbox keys and relays the outbox until ctx ends. Any number of hosts may run it at once.
func (d *Database) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { d.keepOwnership(ctx) })
	tasks.Go(func() { d.watchFence(ctx) })
	tasks.Go(func() { newSweeper(d).run(ctx) })
	tasks.Go(func() { newCleaner(d).run(ctx) })
	if d.opt.Outbox {
		tasks.Go(func() { d.runRelay(ctx) })
		tasks.Go(func() { d.runRetries(ctx) })
	}
	tasks.Wait()
}

// Pool describes the connections of attempts. Maintenance has its own.
func (d *Database) Pool() model.PoolInfo {
	stat := d.attemptPool.Stat()
	return model.PoolInfo{Database: d.opt.Name, Used: int(stat.AcquiredConns()), Idle: int(stat.IdleConns()), Max: d.shares.size, Waiting: d.shares.waiters()}
}

// Close closes all connections, including those of the inboxes. Run and all attempts must have ended.
func (d *Database) Close() {
	d.attemptPool.Close()
	d.pool.Close()
}

// fillReceipt sets the effects and the deadline of r. It leaves both unset if no effect needs storing. unit may be nil.
func (d *Database) fillReceipt(ctx context.Context, r *model.DatabaseReceipt, queue string, unit *model.Unit, effects []model.Effect) (err error) {
	if r.Effects, err = d.broker.EncodeEffects(ctx, queue, unit, effects); err != nil || r.Effects == nil {
		return err
	}
	now, err := d.broker.QueueClock(ctx, queue)
	r.Deadline = now.Add(d.opt.Horizon)
	return err
}

// hurrySweep asks for a sweep soon, because a receipt is known or likely to be waiting.
func (d *Database) hurrySweep() { sleep.Wake(d.hurry) }

// callTimeout bounds each step of maintenance, so that a silent server cannot stop it for good.
const callTimeout = 30 * time.Second

// The queries of eachQueue.
const (
	nextQueueSQL       = "SELECT parley.next_queue($1, $2)"        // the next queue with rows in the outbox if $1, else in the inbox
	nextOutboxQueueSQL = "SELECT parley.next_outbox_queue($1, $2)" // the next queue with marked outbox rows if $1, else with new ones
)

// eachQueue calls do with each queue that nextSQL finds. which is its first argument.
func (d *Database) eachQueue(ctx context.Context, nextSQL string, which bool, do func(ctx context.Context, queue string) error) error {
	var queue *string
	var first error
	for ctx.Err() == nil {
		step, cancel := context.WithTimeout(ctx, callTimeout)
		err := d.requireOwner(step)
		if err == nil {
			err = d.pool.QueryRow(step, d.opt.schema.in(nextSQL), which, queue).Scan(&queue)
		}
		if err == nil && queue != nil {
			first = cmp.Or(first, do(step, *queue)) // one failing queue must not starve the others
		}
		if cancel(); err != nil || queue == nil {
			return cmp.Or(err, first)
		}
	}
	return ctx.Err()
}

// troubleLog logs when a repeated task starts failing, and when it recovers.
type troubleLog struct {
	log     *slog.Logger
	pool    *pgxpool.Pool
	task    string
	failing bool
}

func (d *Database) newTroubleLog(task string) *troubleLog {
	return &troubleLog{log: d.opt.Log, pool: d.pool, task: task}
}

func (t *troubleLog) note(ctx context.Context, err error) {
	leaveStandby(t.pool, err)
	switch {
	case ctx.Err() != nil:
	case err != nil && !t.failing:
		t.log.Warn(t.task+" failed; retrying", "error", oneLine(err))
	case err == nil && t.failing:
		t.log.Info(t.task + " works again")
	}
	t.failing = err != nil
}
