package broker_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"parley/broker"
	"parley/client"
)

// Compare an error with an Err value, or ask for its kind.
func Example() {
	ctx := context.Background()
	c, err := client.OpenEmbedded(ctx, client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.Send(ctx, "orders", broker.Outgoing{Body: []byte("hello")})
	fmt.Println(errors.Is(err, broker.ErrUnknownEntity), broker.KindOf(err))
	// Output: true not_found
}
