package cli

import "testing"

func TestReceiveNamesTheLimitThatHoldsMessagesBack(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.must("apply", "-f", writeFile(t, "f.yaml", "queues: [{name: mail, rate_limit: {rate: 1/24h}}]"))
	if got := s.table("receive", "mail"); got != "no messages on mail\n" {
		t.Errorf("an empty queue printed %q", got)
	}
	s.must("send", "mail", "--body", "a", "--count", "3")
	s.must("receive", "mail")
	if got := s.table("receive", "mail"); got != "no messages received from mail: 2 ready, but deliveries are limited to 1/24h; --wait waits for the next\n" {
		t.Errorf("a throttled queue printed %q", got)
	}
	if got := s.table("receive", "mail/$DeadLetterQueue"); got != "no messages on mail/$DeadLetterQueue\n" {
		t.Errorf("its DLQ printed %q", got)
	}
}
