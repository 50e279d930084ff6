package main

import (
	"cmp"
	"fmt"
	"net/url"

	"parley/sdk"
)

var taxPercent = map[string]int{"DE": 19, "SE": 25}

func uploadInvoice(u *sdk.Unit, id string, order Order) (path string, err error) {
	country := cmp.Or(order.Country, "DE")
	tax, isKnown := taxPercent[country]
	if !isKnown {
		return "", fmt.Errorf("no tax rate for %s", country)
	}
	path = "/invoices/" + url.PathEscape(id) + ".txt"
	body := fmt.Appendf(nil, "One %s: %s, including %d%% tax\n", order.Item, formatPrice(order.Cents), tax)
	response, err := u.HTTP(sdk.Request{Method: "PUT", URL: u.Config("store_url") + path, Body: body})
	if err != nil {
		return "", err
	}
	return path, response.Err()
}
