package docs_test

import (
	"fmt"
	"io/fs"

	"parley/docs"
)

func Example() {
	fmt.Println(fs.Glob(docs.Pages, "reference/cli.md"))
	// Output: [reference/cli.md] <nil>
}
