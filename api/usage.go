package api

// UsageRequest selects a page of the plugins' usage, which is ordered by day and then by plugin.
type UsageRequest struct {
	Plugin   string // "": all
	From, To string // the first and last UTC day, as 2027-01-31. They default to the first of To's month, and today
	After    string // the Next of the page before
	Limit    int    // 1 to 1,000; 0: 1,000
}

// UsagePage is the answer to a UsageRequest.
type UsagePage struct {
	Days []PluginUsage `json:"days"`
	Next string        `json:"next,omitempty"` // "" on the last page
}

// PluginUsage is what one plugin has used on one UTC day.
type PluginUsage struct {
	Day       string `json:"day"`
	Plugin    string `json:"plugin"`
	Attempts  int64  `json:"attempts"` // runs of its handler, test runs included
	Failed    int64  `json:"failed"`   // attempts
	Messages  int64  `json:"messages"` // that were committed
	HandlerMS int64  `json:"handler_ms"`
	Fuel      int64  `json:"fuel"`
	HTTPCalls int64  `json:"http_calls"`
}
