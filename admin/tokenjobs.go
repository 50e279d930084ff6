package admin

import (
	"cmp"
	"context"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// RevokeTokenAndCountJobs is RevokeToken, and then counts the unfinished jobs that the token owned. The revocation does not depend on the count.
func (a *Admin) RevokeTokenAndCountJobs(ctx context.Context, name string) (api.RevokedToken, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return api.RevokedToken{}, err
	}
	set, countErr := a.broker.AccessTokens(ctx, model.AccessTokenSet{})
	if err := a.RevokeToken(ctx, name); err != nil {
		return api.RevokedToken{}, err
	}
	revoked := api.RevokedToken{DefinitionRemoved: api.DefinitionRemoved{Kind: "token", Name: name, Status: "revoked"}}
	if i := slices.IndexFunc(set.Tokens, func(t model.AccessToken) bool { return t.Name == name && api.Role(t.Role) == api.RoleSend }); i >= 0 {
		revoked.UnfinishedJobs, countErr = a.countUnfinishedJobsOf(ctx, set.Tokens[i].ID())
	}
	if countErr != nil {
		revoked.Incomplete = "not all of its jobs could be counted: " + sharedText(countErr)
	}
	return revoked, nil
}

// countUnfinishedJobsOf includes the failed jobs that can still be retried.
func (a *Admin) countUnfinishedJobsOf(ctx context.Context, owner string) (int64, error) {
	queues, failure := a.jobQueues(ctx, "")
	found := map[api.JobRef]bool{} // a job can change its status between two searches
	for _, status := range model.JobStatuses() {
		hasMore := len(queues) > 0 && (!status.Done() || status == broker.JobFailed)
		for search := (model.JobSearch{Queues: queues, Status: status, Limit: model.MaxJobPage}); hasMore; {
			page, err := a.broker.SearchJobs(ctx, search)
			for _, unavailable := range page.Unavailable {
				failure = cmp.Or(failure, unavailable)
			}
			for i := range page.Jobs {
				if job := &page.Jobs[i]; job.Owner == owner && (!job.Status.Done() || job.DeadLettered) {
					found[api.JobRef{Queue: job.Queue, UID: job.UID}] = true
				}
			}
			failure, search.Cursor, hasMore = cmp.Or(failure, err), page.Next, err == nil && page.Next != ""
		}
	}
	return int64(len(found)), failure
}
