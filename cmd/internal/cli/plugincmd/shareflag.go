package plugincmd

import (
	"fmt"
	"strconv"
	"strings"
)

// shareFlag is a share of the work, such as 10%.
type shareFlag struct{ *tryFlags }

// String implements pflag.Value.
func (f shareFlag) String() string {
	if f.tryFlags == nil || !f.isCanary {
		return ""
	}
	return strconv.FormatFloat(100*f.share, 'f', -1, 64) + "%"
}

// Set implements pflag.Value.
func (f shareFlag) Set(text string) error {
	n, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	if err != nil || !strings.HasSuffix(text, "%") || !(n == 0 || n >= 1 && n <= 99) {
		return fmt.Errorf("must be 1%% to 99%%, such as 10%%, or 0%% to stage the version, got %q", text)
	}
	f.share, f.isCanary = n/100, true
	return nil
}

// Type implements pflag.Value.
func (shareFlag) Type() string { return "PERCENT" }
