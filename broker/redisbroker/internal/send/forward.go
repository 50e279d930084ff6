package send

import "context"

// backlogSteps is how many script calls a sender spends on the backlog of a forwarding queue. Hosts forward the rest.
const backlogSteps = 16

// forwardBacklog forwards the backlog that is ahead of the messages just stored. Those are already safe, so a failure is left to
// maintenance.
func (s *sender) forwardBacklog(ctx context.Context) {
	for range backlogSteps {
		if more, _ := s.senders.conn.Run(ctx, "forward", s.key, s.senders.conn.Now()); more != int64(1) {
			return
		}
	}
}
