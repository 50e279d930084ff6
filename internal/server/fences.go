package server

import (
	"context"
	"time"
)

const fenceReviewInterval = 10 * time.Second

// reviewFences withdraws the databases that no host uses any more from the recovery fence, and logs those that hold queues back already.
func (s *Server) reviewFences(ctx context.Context) {
	var logged map[string]bool
	for tick := time.Tick(fenceReviewInterval); awaitTick(ctx, tick); {
		holds, _ := s.broker.Fences().Withdraw(ctx) // other tasks log an outage
		stuck := map[string]bool{}
		for _, hold := range holds {
			if stuck[hold.Database] = hold.IsRaised && !hold.HasHost; stuck[hold.Database] && !logged[hold.Database] {
				s.log.Error("queues wait for the recovery of a database that no host has; start a host with it, or run parley database lift-fence NAME",
					"database", hold.Database, "queues", len(hold.Queues))
			}
		}
		logged = stuck
	}
}
