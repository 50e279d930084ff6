# Reads test files for .ci/select, and prints the name and folder of each test of the tier in the variable tier.

FNR == 1 {
	tagged = $1 == "//go:build" && $0 ~ "[ (]" tier "($|[ )])"
	folder = FILENAME
	sub(/\/[^\/]*$/, "", folder)
	declaration = ""
}

/^(func|var) / {
	name = $0
	sub(/^(func|var) (\([^)]*\) )?/, "", name)
	sub(/[^A-Za-z0-9_].*/, "", name)
	declaration = name " " folder
	is_test = /^func (Test|Fuzz|Example)/ && name != "TestMain"
	if (tagged && is_test) print declaration
}

tier != "slow" && tier != "unraced" || /^[ \t]*\/\// { next }

/^[^\/]*tier\.Slow\(/ {
	if (!is_test) {
		print FILENAME ":" FNR ": call tier.Slow in a top-level test, or no run will include it" >"/dev/stderr"
		exit 1
	}
	slow[declaration]
}

/tier\.NoRace/ { unraced[declaration] }

# Collect the names that a declaration calls, or passes on as a last argument or field.
{
	line = $0
	gsub(/"[^"]*"/, "", line)
	while (match(line, /[A-Za-z0-9_]+[(})]/)) {
		uses[declaration] = uses[declaration] " " substr(line, RSTART, RLENGTH - 1)
		line = substr(line, RSTART + RLENGTH)
	}
}

# A test is unraced if it reaches tier.NoRace through any helper of its package. Names are matched without types, which can
# only select a test too many.
function mark_callers(    caller, words, count, i, home, changed) {
	for (caller in uses) {
		if (caller in unraced) continue
		home = substr(caller, index(caller, " "))
		count = split(uses[caller], words, " ")
		for (i = 1; i <= count; i++) {
			if ((words[i] home) in unraced) {
				unraced[caller]
				changed = 1
				break
			}
		}
	}
	return changed
}

END {
	while (tier == "unraced" && mark_callers()) continue
	for (test in slow) if (tier == "slow" || test in unraced) print test
}
