package record

// The budget of one script call, as in scripts/lib/budget.lua. Callers that choose the size of a call stay within it too.
const (
	BudgetEntries = 1000
	BudgetBytes   = 2 << 20
	// MaxUnitBytes bounds a unit of several messages: with large ones it has fewer than TOP.
	MaxUnitBytes = 8 << 20
	// ReadBytes bounds a read that bypasses Lua, which costs Redis a fraction of what a script pays for the same bytes.
	ReadBytes = 8 << 20
	// MaxExpandedBytes is how much decompression may add to the messages of one receive before it takes no more.
	MaxExpandedBytes = 64 << 20
)

// A topic with a full subscription is full at RelayBytes, and each waiting message counts RelayOverhead more than its size, as in scripts/lazy/relay.lua.
const RelayBytes, RelayOverhead = 1 << 20, 128

// Fitting is how many entries of at most size bytes fit in budget: at least one, and no more than most.
func Fitting(budget, size, most int) int {
	return min(most, max(1, budget/max(size, 1)))
}
