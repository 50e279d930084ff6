package deadletter

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// ResubmitWithResult resubmits the dead letter of a workflow, and gives the step with that key its result in the same atomic step.
func (d *DeadLetters) ResubmitWithResult(ctx context.Context, queue string, job *broker.Job, stepKey string, result []byte) error {
	if err := d.catchUp(ctx, queue, job.SequenceNumber); err != nil {
		return err
	}
	meta, actor := d.conn.Keys().Prefix(queue)+"meta", record.Escape(d.conn.Actor(ctx))
	answer, err := d.conn.RepeatStrings(ctx, "job_supply", meta, d.conn.Now(), job.UID, job.SequenceNumber, stepKey, result, actor)
	switch {
	case err != nil || answer[0] == "OK":
		return err
	case answer[0] == "GONE":
		return broker.ErrJobStatus.With("job %q has just been retried or cancelled, so it did not get the result", job.ID)
	case answer[0] == "TOO_LARGE":
		return broker.ErrJobDataSize.With("the journal of job %q has no room for the result; supply a smaller one", job.ID)
	}
	_, err = refusal(queue, job.SequenceNumber, "", append(answer, ""))
	return err
}
