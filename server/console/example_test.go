package console_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"parley/admin"
	"parley/client"
	"parley/server/console"
)

// The console is mounted in a program's own server. A visitor must log in.
func ExampleNew() {
	c, err := client.OpenEmbedded(context.Background(), client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	h, err := console.New(console.Options{Admin: admin.New(c), Prefix: "/parley"})
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	mux := http.NewServeMux()
	mux.Handle("/parley/", h)

	answer := httptest.NewRecorder()
	mux.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/parley/", nil))
	fmt.Println(answer.Code, answer.Header().Get("Location"))
	// Output: 303 /parley/login?back=%2Fparley%2F
}
