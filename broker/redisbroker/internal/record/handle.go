package record

// The roles of the two sides of a conversation, as their handles show them.
const (
	Initiator = "4"
	Target    = "8"
)

// IsHandle reports whether h has the form of a conversation handle, which is a UUID in lower case.
func IsHandle(h string) bool {
	if len(h) != 36 {
		return false
	}
	for i := range 36 {
		c := h[i]
		if i == 8 || i == 13 || i == 18 || i == 23 {
			if c != '-' {
				return false
			}
		} else if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}

// Handle returns the handle of the side with the given role and queue number. of is the handle of either side, or the conversation's id.
func Handle(queueNumber, of, role string) string { return queueNumber + of[8:14] + role + of[15:] }

// WorkflowService precedes the name of a job queue in the service name of its workflows.
const WorkflowService = "parley/workflow/"
