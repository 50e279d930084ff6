package validate

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// base is where the documents of a collection live for the compiler; nothing is ever fetched from there.
const base = "schema:///"

// The body's schema, and its negation. The library builds no errors inside a not, so checking the negation takes almost no memory.
const (
	schemaURL  = base + "0"
	refusedURL = base + "refused"
)

// A decoded body can take fifty times its size, so a process checks the large ones one at a time.
const largeBody = 256 << 10

var largeChecks = make(chan struct{}, 1)

// nowhere is the loader of everything that is not in the collection.
type nowhere struct{}

// Load always fails.
func (nowhere) Load(string) (any, error) {
	return nil, errors.New("it is not among the schemas, and nothing is loaded from elsewhere")
}

// compiled is a schema that one check at a time may use, since its meter counts the steps of that check.
type compiled struct {
	schema  *jsonschema.Schema
	refused *jsonschema.Schema
	meter   *meter
}

// compileJSON compiles the first schema, which may refer to the others. Concurrent checks compile further copies, up to one per processor;
// beyond that they wait for each other.
func compileJSON(schemas [][]byte) (checkFunc, error) {
	documents, err := decodeSchemas(schemas)
	if err != nil {
		return nil, err
	}
	first, err := compileDocuments(documents)
	if err != nil {
		return nil, err
	}
	free := make(chan *compiled, runtime.GOMAXPROCS(0))
	for len(free) < cap(free)-1 {
		free <- nil
	}
	free <- first
	return func(ctx context.Context, body []byte) error {
		if len(body) > largeBody {
			select {
			case largeChecks <- struct{}{}:
				defer func() { <-largeChecks }()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		value, depth, failed := decodeJSON(body)
		if failed != nil {
			return failed
		}
		var c *compiled
		select {
		case c = <-free:
		case <-ctx.Done():
			return ctx.Err()
		}
		defer func() { free <- c }()
		if c == nil {
			again, err := compileDocuments(documents)
			if err != nil {
				return err
			}
			c = again
		}
		return c.apply(ctx, value, len(body), depth)
	}, nil
}

// decodeSchemas decodes the documents and rejects what would take the compiler too long.
func decodeSchemas(schemas [][]byte) ([]any, error) {
	documents := make([]any, len(schemas))
	size := schemaSize{stray: map[string]bool{}}
	for i, schema := range schemas {
		document, _, failed := decodeJSON(schema)
		if failed != nil {
			return nil, fmt.Errorf("%w: schema %d: %w", ErrSchema, i+1, failed)
		}
		if err := size.add(document); err != nil {
			return nil, fmt.Errorf("%w: schema %d: %w", ErrSchema, i+1, err)
		}
		documents[i] = document
	}
	return documents, nil
}

// compileDocuments compiles them, with a meter of their own.
func compileDocuments(documents []any) (*compiled, error) {
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft2020)
	compiler.UseLoader(nowhere{})
	compiler.UseRegexpEngine(new(patterns).compile)
	anchors := anchored(compiler)
	for i, document := range documents {
		url := base + strconv.Itoa(i)
		if object, ok := document.(map[string]any); ok && i > 0 {
			id, ok := object["$id"].(string)
			if !ok || id == "" {
				return nil, fmt.Errorf("%w: schema %d: it needs a $id, or nothing can refer to it", ErrSchema, i+1)
			}
			url = id
		}
		if err := compiler.AddResource(url, document); err != nil {
			return nil, fmt.Errorf("%w: schema %d: %w", ErrSchema, i+1, err)
		}
	}
	if err := compiler.AddResource(refusedURL, map[string]any{"not": map[string]any{"$ref": schemaURL}}); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	c := &compiled{meter: &meter{}}
	var err error
	if c.schema, err = compiler.Compile(schemaURL); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, firstWrong(err))
	}
	if c.refused, err = compiler.Compile(refusedURL); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	all := reach(append(*anchors, c.refused, c.schema)...)
	if err := checkChains(all); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSchema, err)
	}
	for _, schema := range all {
		c.meter.attach(schema)
	}
	return c, nil
}

// apply validates a value with the given size in bytes and nesting depth. It returns nil, an *Error for the first mismatch, or ctx's error.
func (c *compiled) apply(ctx context.Context, value any, size, depth int) error {
	matches, steps := false, MaxSteps+MaxStepsByte*size
	err := c.meter.run(ctx, steps, steps, func() { matches = c.refused.Validate(value) != nil })
	if errors.Is(err, errSteps) {
		return &Error{Kind: JSONSchema, Reason: fmt.Sprintf("the check was given up after %d steps: the schema tries too many ways to match this body", steps)}
	}
	if err != nil || matches {
		return err
	}
	// Validate again to get the errors. The library builds all of them, so allow fewer uses to bound their memory.
	var mismatch error
	err = c.meter.run(ctx, steps, maxErrorBytes/(errorBytes+levelBytes*depth), func() { mismatch = c.schema.Validate(value) })
	if errors.Is(err, errSteps) {
		return &Error{Kind: JSONSchema, Reason: "the body does not match the schema; it is too large or ambiguous to say where"}
	}
	if err != nil {
		return err
	}
	return firstMismatch(mismatch)
}

// firstWrong returns err or, for an invalid schema, only its first problem.
func firstWrong(err error) error {
	if wrong, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok {
		return firstMismatch(wrong.Err)
	}
	return err
}

// firstMismatch converts the library's first error to an *Error.
func firstMismatch(err error) error {
	mismatch, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return &Error{Kind: JSONSchema, Reason: fmt.Sprintf("the body does not match the schema (%v)", err)}
	}
	for len(mismatch.Causes) > 0 {
		mismatch = mismatch.Causes[0]
	}
	pointer := ""
	for _, name := range mismatch.InstanceLocation {
		pointer += "/" + pointerEscape.Replace(name)
	}
	return &Error{Kind: JSONSchema, Position: whole(pointer), Reason: reason(mismatch)}
}
