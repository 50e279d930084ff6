// A workflow whose version is a letter in its module, so that tests make other versions without compiling.
package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

var marker = []byte("workflow version A")

func version() string { return string(marker[len(marker)-1:]) }

var startsInInstance int

// poll holds memory while it waits for signals. It returns how many functions its instance has started, replays included.
func poll(w *flow.Workflow, kib int) (string, error) {
	startsInInstance++
	held := make([]byte, kib<<10)
	defer runtime.KeepAlive(held)
	for {
		if again, err := flow.Signal[bool](w, "go", flow.Forever); err != nil || !again {
			return fmt.Sprint(startsInInstance), err
		}
	}
}

// tree returns its version and the result of its child, which it starts after the signal go. Its input names the descendants: "tree tree plain".
func tree(w *flow.Workflow, descendants string) (string, error) {
	if descendants == "" && version() >= "R" {
		_, _ = flow.Step(w, "only in a leaf", func(*flow.Context) (any, error) { return nil, nil })
	}
	if _, err := flow.Signal[bool](w, "go", flow.Forever); err != nil || descendants == "" {
		return version(), err
	}
	kind, _, _ := strings.Cut(descendants, " ")
	options := []flow.ChildOption{flow.AwaitRetry}
	if kind == "deployed" {
		options = append(options, flow.DeployedVersion)
	}
	child := flow.Message{Input: descendants}
	if kind != "tree" && kind != "restart" {
		child.Type = "plain"
	}
	result, err := flow.Child[string](w, "child", "in", child, options...).Wait()
	return version() + result, err
}

func plain(u *sdk.Unit, m sdk.Message) error {
	if string(m.Body()) == `"buggy"` && version() == "A" {
		return sdk.DeadLetter("Bug", "in version A")
	}
	return u.SetResult([]byte(`"` + version() + `"`))
}

// centsPerUnit is 100 in version D, whose children take dollars.
func centsPerUnit() int {
	if version() == "D" {
		return 100
	}
	return 1
}

// pay starts a child for each amount in dollars: "charge 25 0". Meanwhile the signal go runs a step that fails in version A.
func pay(w *flow.Workflow, order []string) (string, error) {
	childType := order[0]
	if childType == "renamed" && version() == "D" {
		childType = "charge"
	}
	var children []flow.Future[string]
	for i, amount := range order[1:] {
		dollars, _ := strconv.Atoi(amount)
		children = append(children, flow.Child[string](w, fmt.Sprint("part ", i), "in", flow.Message{Type: childType, Input: dollars * 100 / centsPerUnit()}))
	}
	if isBuggy, _ := flow.Signal[bool](w, "go", flow.Forever); isBuggy {
		_, _ = flow.Step(w, "book", func(*flow.Context) (any, error) {
			if version() == "A" {
				return nil, sdk.DeadLetter("Bug", "in version A")
			}
			return nil, nil
		})
	}
	var charges []string
	for _, child := range children {
		charged, err := child.Wait()
		if err != nil {
			return "", err
		}
		charges = append(charges, charged)
	}
	return strings.Join(charges, " "), nil
}

func charged(amount int) string { return fmt.Sprint(version(), amount*centsPerUnit()) }

// charge fails its first attempt, and so waits until the test ends its backoff.
func charge(u *sdk.Unit, m sdk.Message) error {
	if m.DeliveryCount() == 0 {
		return sdk.RetryAfter(errors.New("not yet"), time.Hour)
	}
	amount, _ := strconv.Atoi(string(m.Body()))
	return u.SetResult([]byte(strconv.Quote(charged(amount))))
}

func relay(w *flow.Workflow, amount int) (string, error) {
	return flow.Child[string](w, "charge", "in", flow.Message{Type: "charge", Input: amount}).Wait()
}

func reserve(w *flow.Workflow, amount int) (string, error) {
	w.Undo("refund", func(s *flow.Context) error { return s.Unit().Send("out", sdk.Outgoing{ID: charged(amount)}) })
	_, err := flow.Signal[bool](w, "go", flow.Forever)
	return charged(amount), err
}

func run(w *flow.Workflow, input string) (string, error) {
	if how, isDetour := strings.CutPrefix(input, "detour "); isDetour {
		return detour(w, how)
	}
	if request, isRequest := strings.CutPrefix(input, "ask "); isRequest {
		return ask(w, request)
	}
	if difference, isHeld := strings.CutPrefix(input, "hold "); isHeld {
		return hold(w, difference)
	}
	if order, isPayment := strings.CutPrefix(input, "pay "); isPayment {
		return pay(w, strings.Fields(order))
	}
	if rest, isStuck := strings.CutPrefix(input, "stuck "); isStuck { // no other version replays it
		_, _ = flow.Step(w, version(), func(*flow.Context) (any, error) { return nil, nil })
		input = rest
	}
	if descendants, isTree := strings.CutPrefix(input, "tree"); isTree {
		return tree(w, strings.TrimSpace(descendants))
	}
	if descendants, isRestart := strings.CutPrefix(input, "restart "); isRestart {
		return "", w.Restart(descendants)
	}
	var kib int
	if _, err := fmt.Sscanf(input, "poll %d", &kib); err == nil {
		return poll(w, kib)
	}
	var steps int
	if _, err := fmt.Sscanf(input, "steps %d", &steps); err == nil || strings.HasPrefix(input, "sleep") {
		for range max(steps, 1) {
			_, _ = flow.Step(w, "work", func(*flow.Context) (string, error) { return strings.Repeat("x", 100), nil })
		}
		if steps == 0 {
			w.Sleep("a month", 720*time.Hour)
		}
		return "", nil
	}
	if input == "limited" {
		w.Undo("refund", func(*flow.Context) error { return nil })
		return flow.Step(w, "mail", func(s *flow.Context) (string, error) { return "", s.Unit().Send("out", sdk.Outgoing{}) }, flow.Attempts(1))
	}
	first := "charge"
	if version() >= "R" {
		first = "renamed " + version()
	}
	assigned := false
	fmt.Println("before the first step")
	charged, err := flow.Step(w, first, func(s *flow.Context) (string, error) {
		assigned = true
		return version(), s.Unit().Send("out", sdk.Outgoing{ID: w.ID()})
	})
	if err != nil {
		return "", err
	}
	switch input {
	case "random":
		return rand.Text(), nil
	case "assigned":
		return fmt.Sprint(assigned), nil
	case "children":
		_, err := flow.Children[int](w, "part", "kids", []int{1, 2}).Wait()
		return "", err
	}
	if _, err := flow.Signal[bool](w, "go", flow.Forever); err != nil {
		return "", err
	}
	shipped, err := flow.Step(w, "ship", func(*flow.Context) (string, error) {
		if input == "bug" && version() == "A" {
			return "", sdk.DeadLetter("Bug", "in version A")
		}
		if input == "fatal" {
			return "", flow.Fatal(errors.New("no such address"))
		}
		return version(), nil
	})
	return charged + shipped, err
}

func init() {
	sdk.Handle(sdk.ByType{
		"plain": plain, "charge": charge, "renamed": charge, "relay": flow.Handler(relay), "reserve": flow.Handler(reserve), "*": serveOrRun,
	}.Handle)
}

func main() {}
