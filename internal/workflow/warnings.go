package workflow

import "regexp"

// WarningKey is an attribute of every warning of an Engine, and has the job's id. By it, dev tells them from those for operators.
const WarningKey = "workflow"

func (d *delivery) warn(message string, args ...any) {
	if d.engine.Warn != nil {
		d.engine.Warn(message, append([]any{"queue", d.Queue, WarningKey, d.Unit.Messages[0].MessageID}, args...)...)
	}
}

// warnOnce logs a message once per queue, since all its jobs probably run the same code.
func (d *delivery) warnOnce(message string, args ...any) {
	if _, hasWarned := d.engine.warned.LoadOrStore([2]string{d.Queue, message}, true); !hasWarned {
		d.warn(message, args...)
	}
}

func (d *delivery) warnOfSharedName() {
	if call := d.journal.NewSharedName(); call != nil {
		d.warnOnce("parallel branches of a workflow share a name, so after Redis loses writes one can get the other's idempotency key; "+
			"put the id of the branch's item into the name", "call", call.String())
	}
}

// commentedJSON matches comments, and then the start of an object or an array.
var commentedJSON = regexp.MustCompile(`^\x{FEFF}?\s*(?:(?:(?://|#|--).*\n|(?s:/\*.*?\*/|<!--.*?-->))\s*)+(?:\{\s*["}/]|\[\s*[]["{\d-])`)

// warnOfCommentedInput names the job each time, because the mistake is its sender's.
func (d *delivery) warnOfCommentedInput(input []byte) {
	const searched = 16 << 10
	if commentedJSON.Match(input[:min(len(input), searched)]) {
		d.warn("a workflow's input has a comment before its JSON, so it is one string; remove the comment, and start the job again")
	}
}
