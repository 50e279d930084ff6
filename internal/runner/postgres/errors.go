package postgres

import (
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// SQLSTATEs.
const (
	stateNoConnection        = "08006" // stands for every error that did not come from the server
	stateReadOnly            = "25006"
	stateWrongPassword       = "28P01"
	stateTooManyConnections  = "53300"
	stateCancelled           = "57014"
	stateUnknownStatement    = "26000"
	stateInFailedTransaction = "25P02" // of every statement after a failed one
)

func sqlState(err error) string {
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return failure.Code
	}
	return stateNoConnection
}

func oneLine(err error) string {
	text := err.Error()
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok && failure.Code == stateTooManyConnections {
		// The whole error also lists the ways of connecting that were tried first, such as TLS.
		text = failure.Error() + "; lower max_connections under databases, or raise PostgreSQL's limit for the server, role or database"
	} else if ok && failure.Code == stateWrongPassword {
		text = failure.Error()
	}
	return strings.Join(strings.Fields(text), " ")
}

// transient reports whether an error after the claim is caused by the database and not by the message: a lost connection, a
// shutdown, a deadlock, a lock timeout, or a server that is out of resources.
func transient(err error) bool {
	failure, fromServer := errors.AsType[*pgconn.PgError](err)
	if !fromServer {
		return true
	}
	const protocolViolation, limitExceeded, lockTimeout, ioError = "08P01", "53400", "55P03", "58030"
	switch class := failure.Code[:min(len(failure.Code), 2)]; {
	case failure.Severity == "FATAL" || slices.Contains([]string{"FATAL", "PANIC"}, failure.SeverityUnlocalized): // PgBouncer sets only Severity
		return class != "25" // class 25 means that the attempt itself outlasted a transaction timeout
	case failure.Code == protocolViolation || failure.Code == limitExceeded: // a wrong number of parameters; temp_file_limit
		return false
	default:
		return slices.Contains([]string{"08", "40", "53"}, class) || failure.Code == lockTimeout || failure.Code == ioError || stalePlan(err)
	}
}

// stalePlan reports whether a prepared statement failed because its table has changed since.
func stalePlan(err error) bool {
	failure, ok := errors.AsType[*pgconn.PgError](err)
	return ok && failure.Code == "0A000" && failure.Routine == "RevalidateCachedQuery"
}

// leaveStandby closes the connections of a pool whose server has become read-only, so that new ones can find the primary.
func leaveStandby(pool *pgxpool.Pool, err error) {
	if sqlState(err) == stateReadOnly {
		pool.Reset()
	}
}
