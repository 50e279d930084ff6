package api

// Database is the state of a database's receipts and outbox, as a host last reported it.
type Database struct {
	Name             string     `json:"database"`
	ReportedAt       Time       `json:"time"`
	AgeSeconds       float64    `json:"age_seconds"`      // of the report
	Error            string     `json:"last_error"`       // why the host's last sweep failed; "" if it worked
	PendingReceipts  int64      `json:"pending_receipts"` // committed in PostgreSQL, and not yet applied in Redis
	OutboxLagSeconds float64    `json:"outbox_lag_seconds"`
	RewoundQueues    int64      `json:"rewound_queues"` // for which Redis was found, in the last day, to have lost more than the horizon
	StuckRows        int64      `json:"stuck_rows"`
	Stuck            []StuckRow `json:"stuck"` // the first 20
}

// StuckRow is an outbox row that the broker rejected. It is tried again every 5 s.
type StuckRow struct {
	ID        string `json:"id"`
	Queue     string `json:"queue"`
	SessionID string `json:"session_id"`
	CreatedAt Time   `json:"created_time"`
	Error     string `json:"last_error"`
}

// DatabaseMigration is the result of migrating one database.
type DatabaseMigration struct {
	Name        string `json:"database"`
	FromVersion int    `json:"previous_schema_version"` // 0 if it had no schema
	Version     int    `json:"schema_version"`
	Role        string `json:"role"`          // that hosts connect as
	SQL         string `json:"sql,omitempty"` // of a migration that was only printed
}

// FenceLifted is the result of parley database lift-fence.
type FenceLifted struct {
	Database string `json:"database"`
	Queues   int    `json:"queues"` // that no longer wait for it
}
