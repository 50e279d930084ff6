package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// FindEndpoints returns up to limit endpoints that match filter, oldest first, and the cursor of the next page, or "" after the last.
// Each page reads all endpoints of the queues in question.
func (a *Admin) FindEndpoints(ctx context.Context, filter api.EndpointFilter, cursor string, limit int) ([]api.Endpoint, string, error) {
	type match struct {
		place    string
		endpoint api.Endpoint
	}
	limit = cmp.Or(max(limit, 0), api.DefaultPageSize)
	var oldest []match
	hasMore := false
	trim := func() {
		slices.SortFunc(oldest, func(a, b match) int { return strings.Compare(a.place, b.place) })
		oldest = slices.CompactFunc(oldest, func(a, b match) bool { return a.place == b.place }) // a scan can repeat one
		hasMore, oldest = hasMore || len(oldest) > limit, oldest[:min(len(oldest), limit)]
	}
	if filter.Unanswered {
		filter.State = cmp.Or(filter.State, string(broker.StateConversing))
	}
	err := a.EachEndpoint(ctx, filter.Queue, filter.State, func(e api.Endpoint) bool {
		if place, matches := placeInSearch(filter, &e); matches && place > cursor {
			oldest = append(oldest, match{place, e})
		}
		if len(oldest)/2 > limit {
			trim()
		}
		return true
	})
	if err != nil {
		return nil, "", err
	}
	trim()
	endpoints := convert.All(oldest, func(m *match) api.Endpoint { return m.endpoint })
	if hasMore {
		return endpoints, oldest[limit-1].place, nil
	}
	return endpoints, "", nil
}

// placeInSearch returns a text that sorts endpoints by age.
func placeInSearch(filter api.EndpointFilter, e *api.Endpoint) (place string, matches bool) {
	since := e.CreatedTime.Time()
	if filter.Unanswered {
		since = e.UnansweredSince.Time()
	}
	hasService := filter.Service == "" || filter.Service == e.ServiceName || filter.Service == e.FarServiceName
	isInGroup := filter.Group == "" || model.GroupID(filter.Group) == e.ConversationGroupID
	if !hasService || !isInGroup || since.IsZero() {
		return "", false
	}
	return fmt.Sprintf("%015d %s", since.UnixMilli(), e.ConversationHandle), true
}
