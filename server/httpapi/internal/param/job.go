package param

// Job chooses among the jobs that had one id.
type Job struct {
	UID string `query:"uid" doc:"Which of the jobs that had this id; default the oldest unfinished one, or else the latest"`
}
