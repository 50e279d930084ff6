package turn

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// ReceiveWorkflows is Receive for a worker that runs the jobs of a queue as workflows.
func (rc *Receiver) ReceiveWorkflows(ctx context.Context, queue, process string, most int, wait time.Duration) ([]model.Delivery, error) {
	return rc.receive(ctx, queue, wanted{ReceiveOptions: model.ReceiveOptions{Max: most, Wait: wait, Process: process}, workflows: true})
}

// Checkpoint applies the effects of a workflow's commit, and leaves its message locked. output is "commit" or "discard" to end the attempt that
// writes the job's output. It returns ErrLockLost if the lock is lost, and ErrJobCancelled or ErrJobStatus if the journal has changed since d.
// predicted means that d was computed instead of read; then mail, a cancel, an upgrade or a paused queue also give ErrJobStatus.
func (rc *Receiver) Checkpoint(ctx context.Context, queue string, d model.Delivery, effects []model.Effect, output string, predicted bool) error {
	journal := slices.IndexFunc(effects, func(e model.Effect) bool { return e.Kind == model.EffectJournal })
	if journal < 0 {
		return broker.ErrInvalid.With("a checkpoint needs a commit of the journal")
	}
	var list effect.List
	if err := rc.effects.EncodeEffects(ctx, &list, 1, queue, d.Unit, effects); err != nil {
		return err
	}
	read := cmp.Or(d.Unit.Messages[0].Journal, new(broker.JournalHead))
	var cancellation string
	if !predicted {
		cancellation = strconv.Itoa(int(read.Cancel))
	}
	args := append([]any{
		rc.conn.Now(), record.Flag(!rc.conn.Clustered()), record.Escape(rc.conn.Namespace()), record.TokenReader(d.Token),
		read.Position, cancellation, effects[journal].Journal.Position, output, list.Neffects,
	}, list.Effects...)
	confirming, replicas := rc.replicas.Confirming(ctx, queue)
	answer, err := rc.conn.Repeat(confirming, "job_checkpoint", rc.conn.Keys().Prefix(queue)+"meta", args...)
	if err != nil {
		return rc.conn.Fault("store a workflow's progress on "+queue, err)
	}
	switch code, _ := answer.(string); code {
	case "OK":
		rc.replicas.Settled(ctx, queue, replicas)
		return nil
	case "LOST":
		return broker.ErrLockLost.With(catalog.LostToken, d.Token)
	case "CANCELLED":
		return broker.ErrJobCancelled
	case "STALE":
		return broker.ErrJobStatus.With("the reply is stale, because another under the same lock came first")
	default:
		return broker.ErrJobStatus.With("a send or signal of the step was rejected: %v", effect.EffectError(code))
	}
}
