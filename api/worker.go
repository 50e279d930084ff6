package api

// Worker is a process that receives over the HTTP API, such as a Node or Python program.
type Worker struct {
	Name     string   `json:"worker"`         // HOST:PID; without a client library, its token's name and its address
	Client   string   `json:"client_version"` // the client library and its version, or else its User-Agent
	Status   string   `json:"status"`         // WorkerOnline or WorkerUnresponsive
	Queues   []string `json:"polled_queues"`
	LastPoll Time     `json:"last_poll_time"`
	LastSeen Time     `json:"last_seen_time"` // its last poll, lock renewal or settlement
	Running  *int     `json:"running"`        // attempts; null without a client library, and while it is unresponsive
}

// The values of Worker.Status.
const (
	WorkerOnline       = "online"
	WorkerUnresponsive = "unresponsive" // its next poll or lock renewal is overdue
)
