package journal

import (
	"testing"

	"parley/api"
)

func TestTheWaitForAReplyBeginsWhenItsRequestLeaves(t *testing.T) {
	t.Parallel()
	stock := &api.JobConversation{ConversationID: "stock"}
	steps := []api.JobStep{
		{Kind: "send", Status: "completed", Conversation: stock, StartedTime: timeOf(1000), FinishedTime: timeOf(5192)},
		{Kind: "receive", Status: "completed", Conversation: stock, StartedTime: timeOf(1000), FinishedTime: timeOf(5230)},
		{Kind: "receive", Status: "waiting", Conversation: stock, StartedTime: timeOf(9000)},
	}
	startRepliesAtTheirRequests(steps)
	for i, want := range []int64{5192, 5192, 9000} {
		if got := steps[i].StartedTime.Time().UnixMilli(); got != want {
			t.Errorf("entry %d starts at %d, want %d", i, got, want)
		}
	}
}
