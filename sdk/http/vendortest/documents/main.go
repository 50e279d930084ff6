// Command documents runs libraries for documents, images and data.
package main

import (
	"parley/sdk/http/vendortest/internal/dispatch"
	"parley/sdk/http/vendortest/internal/documents"
)

func init() { dispatch.Handle(documents.Uses) }

func main() {}
