package api_test

import (
	"fmt"

	"parley/api"
)

// A program with its own login builds a Principal, and checks it before it calls the client.
func ExamplePrincipal() {
	p := api.Principal{Name: "shop", Role: api.RoleSend, Scopes: []string{"orders"}}
	fmt.Println(p.Can(api.PermissionSend, "orders"), p.Can(api.PermissionSend, "refunds"), p.Can(api.PermissionManage, "orders"))
	// Output: true false false
}
