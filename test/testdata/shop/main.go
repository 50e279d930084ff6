// Command shop embeds a host with a native handler and a plugin. It is built as a module of its own.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/redis/go-redis/v9"

	"parley"
)

// probeRedisLog makes go-redis write to its log, which Parley must not have silenced.
func probeRedisLog(ctx context.Context) {
	c := redis.NewClient(&redis.Options{Network: "unix", Addr: "no-such.sock", MaxRetries: -1, DialerRetries: 1})
	defer c.Close()
	c.Ping(ctx)
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	c, err := parley.Open(ctx, parley.Options{URL: os.Getenv("PARLEY_REDIS"), Namespace: os.Getenv("PARLEY_NAMESPACE")})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	probeRedisLog(ctx)

	s := parley.NewServer(c, parley.ServerOptions{ConfigFile: "parley.yaml", Name: "shop-1"})
	s.HandleFunc("orders", func(_ context.Context, m *parley.Message) error {
		return m.Send("sink", parley.Outgoing{Body: m.Body})
	})
	if err := s.Start(ctx); err != nil {
		log.Fatal(err)
	}
	fmt.Println("ready")
	<-ctx.Done()
	if err := s.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}
