package send

import "time"

// linger is the minimum time that a sender's goroutine waits for the next send. A new goroutine has to grow its stack, which delays a single
// send.
const linger = time.Second

// serve is the goroutine of s. It ends when nothing was sent for a while, or the client is closed.
func (s *sender) serve() {
	tick := time.NewTicker(linger)
	defer tick.Stop()
	for used := true; ; {
		s.run()
		select {
		case <-s.more:
			used = true
			continue
		case <-tick.C:
		case <-s.senders.conn.Life().Done():
		}
		if !used && s.leave() {
			return
		}
		used = false
	}
}

// leave has the next send start a new goroutine, unless one is pending.
func (s *sender) leave() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = len(s.pending) > 0
	return !s.busy
}
