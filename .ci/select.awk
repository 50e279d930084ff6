# Reads test files for .ci/select, and prints the name and folder of each test that calls the function in the variable marker,
# or whose file has the build tag in the variable tag.

FNR == 1 {
	tagged = tag != "" && $1 == "//go:build" && $0 ~ "[ (]" tag "($|[ )])"
	folder = FILENAME
	sub(/\/[^\/]*$/, "", folder)
}

/^(func|var) / {
	name = $2
	sub(/[^A-Za-z0-9_].*/, "", name)
	is_test = /^func (Test|Fuzz|Example)/ && name != "TestMain"
	if (tagged && is_test) print name, folder
}

marker != "" && $0 ~ "^[^/]*" marker "[(]" {
	if (!is_test) {
		print FILENAME ":" FNR ": call " marker " in a top-level test, or no run will include it" >"/dev/stderr"
		exit 1
	}
	print name, folder
}
