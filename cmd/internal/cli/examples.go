package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// commandExamples are the examples of the commands that are used most, by their
// words. A test reads each line as the command would.
var commandExamples = map[string][]string{
	"":               {"parley demo", "parley send orders --body hello"},
	"docs":           {"parley docs guide", "parley docs deploy from CI", "parley docs reference/filters"},
	"init":           {"parley init", "parley init billing --lang python", "parley init shop --lang go --example shop"},
	"sdk":            {"parley sdk", "parley sdk shop --lang node"},
	"dev":            {"parley dev", "parley dev orders --clock", "parley dev -f shop.yaml --data .parley"},
	"apply":          {"parley apply -f shop.yaml --dry-run", "parley apply -f shop.yaml --prune --yes"},
	"deploy":         {"parley deploy -f parley.yaml --dry-run", "parley deploy -f dist/parley.yaml --env production --canary 10% --promote"},
	"rollback":       {"parley rollback -f parley.yaml", "parley rollback 20270108-180709.123 -f parley.yaml"},
	"upgrade-format": {"parley upgrade-format --dry-run -f shop.yaml", "parley upgrade-format --namespace shop --yes"},
	"build":          {"parley build -f parley.yaml --out dist", "parley build -f dist/parley.yaml --cache /var/cache/parley"},
	"serve":          {"parley serve -f shop.yaml", "PARLEY_REDIS=redis://redis.shop:6379 parley serve -f shop.yaml --no-apply"},
	"send": {
		"parley send orders --body hello", "parley send orders --body-file order.json --prop region=north --prop qty:=9 --delay 5m",
		"parley send orders --session customer-7 < order.json",
	},
	"receive": {
		"parley receive orders", "parley receive orders --max 10 --wait 30s -o json", "parley receive 'orders/$DeadLetterQueue' --settle none",
	},
	"settle":              {"parley settle orders 9947e8b0-caac-4f77-a627-d9cef6b3dc24 complete"},
	"job rerun":           {"parley job rerun orders order-7 --from ship"},
	"job bulk":            {"parley job bulk rerun --status failed --since 2h --dry-run", "parley job bulk forget --search ada@example.com --dry-run"},
	"job start":           {"parley job start reports --id q3 --body-file query.json --wait 1m", "parley job start index --id doc-7 --body v2 --debounce 30s"},
	"job wait":            {"parley job wait reports q3 --wait 5m --follow"},
	"job list":            {"parley job list reports --status failed"},
	"peek":                {"parley peek orders --max 5", "parley peek 'orders/$DeadLetterQueue'"},
	"message show":        {"parley message show orders 17"},
	"message dead-letter": {"parley message dead-letter orders 17 --reason Poison"},
	"message edit":        {"parley message edit orders 17 --body-file order.json", "parley message edit orders 17 --prop region=north --remove-prop draft"},
	"message delete":      {"parley message delete orders 17 --yes", "parley message delete 'orders/$DeadLetterQueue' 17 --yes"},
	"queue show":          {"parley queue show orders"},
	"queue enable":        {"parley queue enable orders billing"},
	"queue disable":       {"parley queue disable orders --what send"},
	"topic show":          {"parley topic show orders"},
	"subscription show":   {"parley subscription show orders/Subscriptions/billing"},
	"rule test":           {"parley rule test orders/Subscriptions/billing --subject goods --prop pieces:=2"},
	"deadletter list":     {"parley deadletter list orders --max 20", "parley deadletter list orders --since 1h --group 3f09a1c2d4"},
	"deadletter show":     {"parley deadletter show orders 17", "parley deadletter show orders 17 --as-case --config shop.yaml"},
	"deadletter export":   {"parley deadletter export orders", "parley deadletter export orders --group 3f09a1c2d4"},
	"deadletter groups":   {"parley deadletter groups orders", "parley deadletter groups orders --since 1h"},
	"deadletter resubmit": {"parley deadletter resubmit orders 17", "parley deadletter resubmit orders 17 18 21 --yes", "parley deadletter resubmit orders --group 3f09a1c2d4 --rate 50/s --yes", "parley deadletter resubmit orders --resume"},
	"deadletter search":   {"parley deadletter search --since 1h", "parley deadletter search --text o-1742 --bodies --newest 20"},
	"bulk resubmit":       {"parley bulk resubmit --group 3f09a1c2d4 --rate 100/m --yes"},
	"dialog begin":        {"parley dialog begin --from //shop/Web --to //shop/Stock --contract //shop/Order --lifetime 1h"},
	"dialog timer": {
		"parley dialog timer 00000002-e1f6-440a-a870-bd5b0773e1a6 --after 30m",
		"parley dialog timer 00000002-e1f6-440a-a870-bd5b0773e1a6 --cron @hourly --time-zone Europe/Stockholm",
	},
	"monitor":            {"parley monitor --interval 5s", "parley monitor --once --hosts"},
	"doctor":             {"parley doctor", "parley doctor --acl --redis redis://parley@redis.shop:6379 --namespace shop"},
	"trace":              {"parley trace YPJXYDTGUX1", "parley trace 4bf92f3577b34da6a3ce929d0e0e4736"},
	"plugin new":         {"parley plugin new orders", "parley plugin new orders --lang rust --dir services/orders"},
	"plugin sdk":         {"parley plugin sdk .", "parley plugin sdk services/orders"},
	"plugin build":       {"parley plugin build ./plugins/orders --out orders.wasm"},
	"plugin deploy":      {"parley plugin deploy orders --file orders.wasm", "parley plugin deploy orders --dir ./plugins/orders --canary 10%"},
	"plugin set":         {"parley plugin set tenant-acme --config region=eu --secret API_KEY=file:acme.key", "parley plugin set tenant-acme --remove-secret API_KEY"},
	"plugin try":         {"parley plugin try tenant-acme --body-file order.json --remote https://parley.example.com"},
	"plugin usage":       {"parley plugin usage", "parley plugin usage tenant-acme --from 2027-01-01 --to 2027-01-31"},
	"plugin promote":     {"parley plugin promote orders"},
	"plugin trial":       {"parley plugin trial orders"},
	"plugin test":        {"parley plugin test ./plugins/orders", "parley plugin test orders.wasm --cases ./plugins/orders/cases --run refund"},
	"plugin push":        {"parley plugin push orders.wasm oci://ghcr.io/shop/orders:1.4"},
	"plugin pull":        {"parley plugin pull oci://ghcr.io/shop/orders:1.4 --out orders.wasm"},
	"plugin sign":        {"parley plugin sign orders.wasm --key shop.key", "parley plugin sign oci://ghcr.io/shop/orders:1.4 --key shop.key"},
	"plugin verify":      {"parley plugin verify orders.wasm --key shop.pub"},
	"plugin signing-key": {"parley plugin signing-key webhooks https://customer.example.com/hooks -f parley.yaml"},
	"plugin history":     {"parley plugin history orders"},
	"plugin rollback":    {"parley plugin rollback orders", "parley plugin rollback orders --to 3f09a1c2d4"},
	"plugin delete":      {"parley plugin delete orders --yes"},
	"plugin replay":      {"parley plugin replay orders --deadletter orders 17 --digest 3f09a1c2d4", "parley plugin replay --deadletter orders 17 --file ./plugins/orders", "parley plugin replay orders --job orders order-17"},
	"namespace export":   {"parley namespace export shop.parley --namespace shop"},
	"namespace import":   {"parley namespace import shop.parley --namespace shop --redis redis://new.shop:6379"},
	"token create":       {"parley token create shop --role send --entity 'orders*' --ttl 90d", "parley token create oncall --role manage"},
	"schedule set":       {"parley schedule set report-17 --cron @weekly --time-zone Europe/Stockholm --queue reports --body weekly --prop tenant=17"},
	"schedule show":      {"parley schedule show nightly"},
}

// addExamples gives each command its own.
func addExamples(cmd *cobra.Command) {
	_, words, _ := strings.Cut(cmd.CommandPath(), " ")
	if lines := commandExamples[words]; lines != nil {
		cmd.Example = "  " + strings.Join(lines, "\n  ")
	}
	for _, sub := range cmd.Commands() {
		addExamples(sub)
	}
}

// pathText says what a PATH is, to who reads the help of a command that takes one.
func pathText(cmd *cobra.Command) string {
	switch {
	case !slices.ContainsFunc(argumentWords(cmd.Use), func(word string) bool { return strings.HasPrefix(word, "PATH") }):
		return ""
	case cmd.Parent().Name() == "deadletter":
		return "\n\nPATH is the queue that owns the dead letters."
	}
	return "\n\nPATH is a queue, or its dead-letter queue: 'QUEUE/$DeadLetterQueue' (quote it in a shell)."
}
