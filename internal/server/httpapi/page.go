package httpapi

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"parley/api"
	"parley/internal/server/httpapi/internal/param"
)

// page is one page of a list.
type page[T any] struct {
	Items []T    `json:"items" nullable:"false"`
	Next  string `json:"next_cursor,omitempty" doc:"Pass it as cursor to get the next page; absent on the last one"`
}

// list is a result that is never paged, because its size is bounded.
type list[T any] struct {
	Items []T `json:"items" nullable:"false"`
}

func listOf[T any](items []T, err error) (list[T], error) {
	return list[T]{append([]T{}, items...)}, err
}

var errCursor = invalid("the cursor is not a next_cursor of this list")

func encodeCursor(position string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(position))
}

func decodeCursor(cursor string) (string, error) {
	position, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		return "", errCursor
	}
	return string(position), nil
}

// pageOf returns the page that follows a cursor, in the order of the items' unique keys, from items that come in any order. Because the cursor
// is a key and not an offset, paging misses and repeats nothing while the list changes.
func pageOf[T any](p param.Page, items []T, key func(*T) string) (page[T], error) {
	after, err := decodeCursor(p.Cursor)
	if err != nil {
		return page[T]{}, err
	}

	first := []T{}
	trim := func() { // keeps one item more than the page has, to show that the list goes on
		slices.SortFunc(first, func(a, b T) int { return strings.Compare(key(&a), key(&b)) })
		first = first[:min(len(first), p.Limit+1)]
	}
	for i := range items {
		if key(&items[i]) > after {
			first = append(first, items[i])
		}
		if len(first) > 4*p.Limit {
			trim()
		}
	}
	trim()

	if len(first) > p.Limit {
		return page[T]{first[:p.Limit], encodeCursor(key(&first[p.Limit-1]))}, nil
	}
	return page[T]{Items: first}, nil
}

// pageAfter is pageOf for a list that can be read from a key on.
func pageAfter[T any](ctx context.Context, p param.Page, read func(ctx context.Context, after string, most int) ([]T, error), key func(*T) string) (page[T], error) {
	after, err := decodeCursor(p.Cursor)
	if err != nil {
		return page[T]{}, err
	}
	items, err := read(ctx, after, p.Limit+1)
	if err != nil {
		return page[T]{}, err
	}
	return pageOf(p, items, key)
}

// messagePage is one page of messages.
type messagePage struct {
	Items   []api.Message `json:"items" nullable:"false"`
	Next    string        `json:"next_cursor,omitempty" doc:"Pass it as cursor to get the next page; absent on the last one"`
	Skipped api.Skipped   `json:"skipped,omitzero" doc:"Messages on which the filter could not be evaluated"`
}

// pageOfMessages collects one page from walk, which passes at most n messages from a sequence number on. A page of large messages ends early.
func pageOfMessages(p param.Page, walk func(from int64, n int, yield func(api.Message) bool) (api.Skipped, error)) (messagePage, error) {
	result := messagePage{Items: []api.Message{}}
	var from int64
	position, err := decodeCursor(p.Cursor)
	if err == nil && position != "" {
		from, err = strconv.ParseInt(position, 10, 64)
	}
	if err != nil || from < 0 {
		return result, errCursor
	}
	size := 0
	result.Skipped, err = walk(from, p.Limit+1, func(m api.Message) bool {
		if len(result.Items) == p.Limit || size >= maxPageBytes {
			result.Next = encodeCursor(strconv.FormatInt(m.SequenceNumber, 10))
			return false
		}
		result.Items, size = append(result.Items, m), size+len(m.Stored.Body)
		return true
	})
	return result, err
}
