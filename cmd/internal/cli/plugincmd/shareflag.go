package plugincmd

import (
	"fmt"
	"strconv"
	"strings"
)

// shareFlag is a share of the work, such as 10%.
type shareFlag struct{ share *float64 }

// String implements pflag.Value.
func (f shareFlag) String() string {
	if f.share == nil || *f.share == 0 {
		return ""
	}
	return strconv.FormatFloat(100**f.share, 'f', -1, 64) + "%"
}

// Set implements pflag.Value.
func (f shareFlag) Set(text string) error {
	n, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	if err != nil || !strings.HasSuffix(text, "%") || !(n >= 1 && n <= 99) {
		return fmt.Errorf("must be 1%% to 99%%, such as 10%%, got %q", text)
	}
	*f.share = n / 100
	return nil
}

// Type implements pflag.Value.
func (shareFlag) Type() string { return "PERCENT" }
