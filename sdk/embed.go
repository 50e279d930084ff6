//go:build !wasip1

package sdk

import "embed"

// Sources is the source of this package and its subpackages. Plugins outside the repository are built against it as module
// "parley".
//
//go:embed *.go abi/*.go flow/*.go http/*.go otel/*.go parleytest/*.go sql/*.go internal/attempt/*.go internal/cause/*.go internal/current/*.go
var Sources embed.FS
