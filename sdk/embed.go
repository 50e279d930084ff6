//go:build !wasip1

package sdk

import "embed"

// Sources is the source text of this package and of those below it, for plugins outside of the repository: a build gives them
// this text as their module "parley".
//
//go:embed *.go abi/*.go flow/*.go http/*.go sql/*.go internal/attempt/*.go internal/cause/*.go internal/current/*.go
var Sources embed.FS
