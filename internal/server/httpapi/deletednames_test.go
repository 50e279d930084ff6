package httpapi_test

import (
	"fmt"
	"testing"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/server/httpapi"
)

func TestADeletionEndsWhatANarrowedTokenHasOpen(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	worker := x.as(x.newToken("worker", api.RoleListen, "shop", "shop-small"))
	answered := make(chan *response)
	go func() { answered <- worker.do("POST /v1/queues/shop/receive?wait=60s", "") }()
	x.awaitPoll("shop")
	must(t, inclient.Store(x.client).DeleteQueue(t.Context(), "shop-small"))
	x.equal("the status, which clients retry", fmt.Sprint((<-answered).StatusCode), "503")
	worker.want(403, "POST /v1/queues/shop-small/receive", "")
}
