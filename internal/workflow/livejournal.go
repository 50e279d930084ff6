package workflow

import (
	"math/rand/v2"

	"parley/internal/workflow/journal"
)

// liveJournal is a journal in a host's memory, with what the host knows of its function. None of that is stored with the journal.
type liveJournal struct {
	*journal.Journal

	identity uint64     // suspended functions name their journal by it, so that they do not keep it in memory
	home     *Functions // where its function ran last
	mismatch string     // the digest of a version to which it could not move
	heldBy   []int      // the commands of the children that prevented that move, if nothing else did
	thrown   string     // the cause of the function's error; the job's record stores it
}

func newLiveJournal(j *journal.Journal) *liveJournal {
	return &liveJournal{Journal: j, identity: rand.Uint64()}
}
