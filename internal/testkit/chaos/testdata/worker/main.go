// Command worker is the plugin of the job scenarios. An attempt makes one unique text, and commits it as its result, as a message and as a row.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "bank")

func init() { sdk.Handle(handle) }

func main() {}

// handle takes bodies of the form "<serial> <milliseconds of work> <percent of attempts that fail>".
func handle(u *sdk.Unit) error {
	m, began := u.Message(0), u.Now()
	var serial, work, failing int
	if _, err := fmt.Sscan(string(m.Body()), &serial, &work, &failing); err != nil {
		return err
	}
	if err := u.Progress(fmt.Append(nil, serial)); err != nil {
		return err
	}
	time.Sleep(time.Duration(work) * time.Millisecond)
	effect := fmt.Appendf(nil, "%s %d %d %d", m.ID(), serial, began.UnixMicro(), u.Now().UnixMicro())
	err := errors.Join(u.SetResult(effect), u.Send("done", sdk.Outgoing{Body: effect}), u.Put("serial", effect))
	if err == nil && u.Config("database") == "true" {
		_, err = db.Exec("INSERT INTO effects VALUES ($1)", string(effect))
	}
	if err == nil && rand.IntN(100) < failing {
		err = errors.New("failed on purpose")
	}
	return err
}
