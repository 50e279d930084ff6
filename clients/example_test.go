package clients_test

import (
	"fmt"
	"io/fs"

	"parley/clients"
)

func Example() {
	fmt.Println(fs.Glob(clients.Sources, "node/package.json"))
	// Output: [node/package.json] <nil>
}
