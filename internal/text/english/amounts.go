package english

import (
	"math"
	"strconv"
	"strings"
)

// Seconds writes a measured duration with three digits, such as 1.25 ms.
func Seconds(s float64) string {
	switch {
	case s == 0:
		return "0 s"
	case s < 0.0009995:
		return threeDigits(s*1e6) + " µs"
	case s < 0.9995:
		return threeDigits(s*1e3) + " ms"
	}
	return threeDigits(s) + " s"
}

// Bytes writes a size with three digits, such as 1.25 MiB.
func Bytes(n int64) string {
	size, unit := float64(n), ""
	for _, larger := range []string{" KiB", " MiB", " GiB"} {
		if size >= 1024 {
			size, unit = size/1024, larger
		}
	}
	if unit == "" {
		return Plural(n, "byte")
	}
	return threeDigits(size) + unit
}

func threeDigits(x float64) string {
	scale := 1.0
	if x < 10 {
		scale = 100
	} else if x < 100 {
		scale = 10
	}
	return strconv.FormatFloat(math.Round(x*scale)/scale, 'f', -1, 64)
}

// GroupDigits writes 1234567 as 1,234,567.
func GroupDigits(n int64) string {
	digits := strconv.FormatInt(n, 10)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Percent formats a share of 0 to 1 with at most one decimal.
func Percent(share float64) string {
	return strings.TrimSuffix(strconv.FormatFloat(100*share, 'f', 1, 64), ".0") + " %"
}
