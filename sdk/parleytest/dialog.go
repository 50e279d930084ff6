//go:build !wasip1

package parleytest

// Dialog is a conversation whose initiator is the test.
type Dialog struct {
	Handle string

	dev *Dev
}

// BeginDialog begins a dialog between two services. contract may be empty. No plugin may read the queue of from, since it would take the replies.
func (d *Dev) BeginDialog(from, to, contract string) *Dialog {
	d.t.Helper()
	return &Dialog{d.requestWith("dialog", map[string]string{"do": "begin", "from": from, "to": to, "contract": contract}).Text, d}
}

// Send sends a body, as that of a Delivery, to the far side. messageType may be empty.
func (c *Dialog) Send(messageType string, body any) {
	c.dev.t.Helper()
	c.dev.requestWith("dialog", map[string]string{"do": "send", "handle": c.Handle, "type": messageType, "body": c.dev.text(body)})
}

// Receive takes all that the far side has sent, once nothing more happens without a jump of the clock.
func (c *Dialog) Receive() []Message {
	c.dev.t.Helper()
	c.dev.Advance(0)
	return c.dev.requestWith("dialog", map[string]string{"do": "receive", "handle": c.Handle}).Messages
}

// End ends the test's side.
func (c *Dialog) End() {
	c.dev.t.Helper()
	c.dev.requestWith("dialog", map[string]string{"do": "end", "handle": c.Handle})
}
