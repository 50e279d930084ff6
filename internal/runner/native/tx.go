package native

import "parley/internal/runner/postgres"

// Tx returns the attempt's PostgreSQL transaction, which the host commits together with the message. The handler must have been given a
// database; otherwise every statement fails with postgres.ErrNoTransaction.
func (m *Message) Tx() postgres.Tx {
	m.attempt.workflow.NoteTransaction()
	return postgres.TxOf(m.attempt.sql)
}
