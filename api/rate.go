package api

import (
	"fmt"
	"strconv"
	"strings"

	"parley/internal/model"
)

// ParseRate returns the messages per second of a rate as in rate_limit, such as 50/s, 100/m or 5/10s, or of a plain number such as 0.5.
// A number above model.MaxRateCount counts as that.
func ParseRate(text string) (float64, error) {
	if r, err := model.ParseRate(text); err == nil {
		return float64(r.Count) / r.Per.Seconds(), nil
	}
	if n, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(text), "/s"), 64); err == nil && n >= 0.001 {
		return min(n, model.MaxRateCount), nil
	}
	return 0, fmt.Errorf("must be a rate such as 50/s, 100/m or 0.5 (per second), got %.40q", text)
}
