// Command large links several big libraries, to make a plugin of at least 38 MB.
package main

import (
	"os"
	"text/template"

	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/redis/go-redis/v9"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

// A template can call any method, so the linker keeps them all.
func handle(*sdk.Unit) error {
	libraries := []any{redis.NewClient, pgx.Connect, promhttp.Handler}
	return template.Must(template.New("").Parse("{{len .}} libraries")).Execute(os.Stdout, libraries)
}
