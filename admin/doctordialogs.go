package admin

import (
	"fmt"

	"parley/api"
	"parley/broker/redisbroker"
	"parley/internal/text/english"
)

// idleDialogFindings counts the dialogs that nothing will end, unless their services do.
func idleDialogFindings(idle redisbroker.IdleDialogs) []api.Finding {
	if idle.Count == 0 {
		return nil
	}
	value := fmt.Sprintf("%s open for over a week, without a timer, a lifetime or a waiting message", english.Plural(idle.Count, "endpoint"))
	if idle.IsPartial {
		value = "at least " + value
	}
	advice := "they stay in Redis until both sides end them: if nobody will, find them with " + english.Command("dialog list --queue %s", idle.Queue) +
		", end them, and give new ones a lifetime"
	return []api.Finding{{Check: "idle dialogs", Level: api.LevelWarning, Value: value, Advice: advice}}
}
