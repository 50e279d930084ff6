// Package brokertest is the conformance suite that every broker must pass.
//
// [Run] runs all of it against the brokers that a function makes: the guarantees of the design, the rules of broker/internal/brokertest/rules.md that
// the broker alone can break, and a randomised test that drives a broker against a small sequential model and checks the invariants of the
// protocol after every step. [Hunt] is that randomised test alone; [Catches] expects it to fail, for brokers with an injected bug.
//
// Tests are grouped in files by subject, such as rules_retry_pause.go, and named after their rule. They use an env (env.go, and env_….go for
// the parts that concern one subject) and workers, which are readers that a test drives step by step.
//
// The suite is independent of the store. What it needs beyond [Broker] is in [Harness]: a clock, transport faults,
// and a view of the stored state.
package brokertest
