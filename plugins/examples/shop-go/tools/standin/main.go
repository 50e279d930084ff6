// Command standin plays the shipping API and the object store, at the address that parley.yaml has for them.
package main

import (
	"fmt"
	"log"
	"net/http"
)

func main() {
	http.HandleFunc("POST /shipments", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "parcel-1") })
	http.HandleFunc("PUT /invoices/", func(_ http.ResponseWriter, r *http.Request) { log.Print("stored ", r.URL.Path) })
	log.Fatal(http.ListenAndServe("127.0.0.1:8492", nil))
}
