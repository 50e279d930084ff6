package jobview

import (
	"slices"
	"strings"

	"parley/api"
)

// maxConversations bounds the list of a workflow that begins dialogs in a loop. Its timeline has all.
const maxConversations = 20

// Conversation is a dialog of a workflow.
type Conversation struct {
	api.JobConversation
	Name      string
	IsAwaited bool
}

func (c *Conversation) rank() int {
	if c.IsAwaited {
		return -1
	}
	return slices.Index([]string{api.ConversationFailed, api.ConversationOpen, api.ConversationEnded}, c.Status)
}

// Conversations returns the dialogs of a timeline, awaited and failed ones first, and how many it leaves out.
func Conversations(steps []api.JobStep) (listed []*Conversation, more int) {
	byID := map[string]*Conversation{}
	for i := range steps {
		step := &steps[i]
		if step.Conversation == nil {
			continue
		}
		id := step.Conversation.ConversationID
		if byID[id] == nil {
			byID[id] = &Conversation{JobConversation: *step.Conversation, Name: step.Name}
			listed = append(listed, byID[id])
		}
		byID[id].IsAwaited = byID[id].IsAwaited || step.Status == "waiting"
	}
	slices.SortStableFunc(listed, func(a, b *Conversation) int { return a.rank() - b.rank() })
	more = max(len(listed)-maxConversations, 0)
	return listed[:len(listed)-more], more
}

// IsWorkflowService reports whether a service name stands for the workflows of a job queue.
func IsWorkflowService(name string) bool { return strings.HasPrefix(name, "parley/workflow/") }
