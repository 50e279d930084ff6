// Command backend is a service that runs its customers' handlers. It holds the tokens for all of them, and maps each customer's request
// to a call of Parley's HTTP API for that customer's plugin.
package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"
)

const maxUpload = 32 << 20

// route is the call behind one of the service's endpoints.
type route struct {
	method, path string
	token        string // the variable that has it
	shown        string // the fields of the reply that the customer sees
}

// mayPass lists the fields that a customer may set. The backend's token could also change the plan, or let a test run make real calls.
var mayPass = map[string]string{"PATCH /values": "config secrets", "POST /try": "body version"}

var routes = map[string]route{
	"PUT /handler":    {"POST", "/v1/plugins/{plugin}/versions?wait=2m", "DEPLOY_TOKEN", "deployed incomplete"},
	"POST /rollback":  {"POST", "/v1/plugins/{plugin}/rollback?wait=2m", "DEPLOY_TOKEN", "deployed incomplete"},
	"PATCH /values":   {"PATCH", "/v1/plugins/{plugin}/values", "DEPLOY_TOKEN", "config secrets webhooks incomplete"},
	"PUT /draft":      {"POST", "/v1/plugins/{plugin}/versions?wait=2m&canary=0", "DEPLOY_TOKEN", "trial incomplete"},
	"POST /try":       {"POST", "/v1/plugins/{plugin}/try", "DEPLOY_TOKEN", "outcome last_error result logs"},
	"POST /publish":   {"POST", "/v1/plugins/{plugin}/promote?wait=2m", "DEPLOY_TOKEN", "deployed incomplete"},
	"POST /runs":      {"POST", "/v1/queues/{plugin}/jobs", "MANAGE_TOKEN", "id"},
	"GET /runs/{id}":  {"GET", "/v1/queues/{plugin}/jobs/{id}/wait?wait=2m", "MANAGE_TOKEN", "status result error"},
	"GET /logs":       {"GET", "/v1/plugins/{plugin}/logs", "MANAGE_TOKEN", "items"},
	"GET /errors":     {"GET", "/v1/plugins/{plugin}", "MANAGE_TOKEN", "recent_failures"},
	"DELETE /account": {"DELETE", "/v1/plugins/{plugin}", "MANAGE_TOKEN", "destroys remains"},
}

func main() {
	for pattern, rt := range routes {
		http.Handle(pattern, authenticated(rt.serve))
	}
	http.Handle("PUT /plan/{plan}", authenticated(changePlan))
	http.Handle("GET /invoice", authenticated(printInvoice))
	server := http.Server{Addr: "127.0.0.1:8471", ReadHeaderTimeout: 10 * time.Second}
	log.Fatal(server.ListenAndServe())
}

// authenticated is an endpoint for the customer who has logged in. The tokens reach every customer, so the plugin's name must come from the
// account and never from the request.
type authenticated func(w http.ResponseWriter, r *http.Request, plugin string) error

// ServeHTTP takes the accounts from the variable CUSTOMERS, a list of NAME:PASSWORD.
func (serve authenticated) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	customer, password, _ := r.BasicAuth()
	isTheirs := func(account string) bool {
		return subtle.ConstantTimeCompare([]byte(account), []byte(customer+":"+password)) == 1
	}
	if !slices.ContainsFunc(strings.Fields(os.Getenv("CUSTOMERS")), isTheirs) {
		http.Error(w, "wrong name or password", http.StatusUnauthorized)
	} else if err := serve(w, r, url.PathEscape("tenant-"+customer)); err != nil {
		log.Printf("%s: %v", r.Pattern, err)
		http.Error(w, "the service is unavailable; try again", http.StatusBadGateway)
	}
}

func (rt route) serve(w http.ResponseWriter, r *http.Request, plugin string) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxUpload))
	var fields map[string]json.RawMessage
	if allowed := mayPass[r.Pattern]; err == nil && allowed != "" {
		err = json.Unmarshal(body, &fields)
		body, _ = json.Marshal(only(fields, allowed))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return nil
	}
	return rt.relay(w, r, plugin, body)
}

func (rt route) relay(w http.ResponseWriter, r *http.Request, plugin string, body []byte) error {
	var reply map[string]json.RawMessage
	path := strings.NewReplacer("{plugin}", plugin, "{id}", url.PathEscape(r.PathValue("id"))).Replace(rt.path)
	status, err := call(r.Context(), rt.method, path, rt.token, body, &reply)
	if err != nil {
		return err
	}
	if status >= http.StatusBadRequest {
		rt.shown = "code detail"
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	return json.NewEncoder(w).Encode(only(reply, rt.shown))
}

func only(fields map[string]json.RawMessage, names string) map[string]json.RawMessage {
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool { return !slices.Contains(strings.Fields(names), name) })
	return fields
}

// changePlan is where a real service takes the payment first.
func changePlan(w http.ResponseWriter, r *http.Request, plugin string) error {
	body, _ := json.Marshal(map[string]string{"plan": r.PathValue("plan")})
	return route{"PATCH", "/v1/plugins/{plugin}/values", "DEPLOY_TOKEN", "plan incomplete"}.relay(w, r, plugin, body)
}

// Prices in cents.
var monthlyFee = map[string]int{"pro": 2000}

const pricePerRun = 2

// printInvoice bills this month so far. One plugin's month fits in one page of usage.
func printInvoice(w http.ResponseWriter, r *http.Request, plugin string) error {
	var detail struct{ Values struct{ Plan string } }
	var usage struct{ Items []struct{ Messages int } }
	for path, reply := range map[string]any{"/v1/plugins/" + plugin: &detail, "/v1/usage?plugin=" + plugin: &usage} {
		status, err := call(r.Context(), "GET", path, "MANAGE_TOKEN", nil, reply)
		if isDeleted := status == http.StatusNotFound; err != nil || status != http.StatusOK && !isDeleted { // its usage outlives it
			return fmt.Errorf("GET %s: status %d, %v", path, status, err)
		}
	}
	runs, fee := 0, monthlyFee[detail.Values.Plan]
	for _, day := range usage.Items {
		runs += day.Messages
	}
	line := func(item string, cents int) string {
		return fmt.Sprintf("%-20s %3d.%02d\n", item, cents/100, cents%100)
	}
	_, err := io.WriteString(w, line("plan "+cmp.Or(detail.Values.Plan, "free"), fee)+line(fmt.Sprint(runs, " completed runs"), runs*pricePerRun)+
		line("total", fee+runs*pricePerRun))
	return err
}

func call(ctx context.Context, method, path, token string, body []byte, reply any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, method, os.Getenv("PARLEY_URL")+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+os.Getenv(token))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer func() { _ = resp.Body.Close() }()
	return resp.StatusCode, json.NewDecoder(resp.Body).Decode(reply)
}
