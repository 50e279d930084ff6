// Package workflow runs durable workflows: it keeps a job's journal, replays it into the workflow's function, and decides what each delivery commits.
// An SDK only suspends and resumes the function. docs/internals/workflows.md has the rules.
package workflow
