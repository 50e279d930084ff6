package console

import (
	"net/http"
	"net/url"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func TestVersionsHaveOnlyTrueTimesAndNames(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	var digests [2]string
	for i := range digests {
		var err error
		digests[i], err = s.broker.StoreModule(s.ctx, []byte{byte(i)})
		s.ok(err)
	}
	first := model.Deployment{Plugin: "shop"}
	deployed, err := s.broker.ChangeDeployment(broker.WithActor(s.ctx, "ci"), first, first.Deploy(model.DeployedVersion{Digest: digests[1]}))
	s.ok(err)
	met, _ := deployed.Meet(model.DeployedVersion{Digest: digests[0]}, false)
	_, err = s.broker.ChangeDeployment(broker.WithActor(s.ctx, "a host"), deployed, met)
	s.ok(err)

	b := s.login(api.RoleManage)
	b.get("plugin?name=shop").want(http.StatusOK, "–config file").lacks("switched to", "a host<")
	b.post("plugin/rollback", url.Values{"name": {"shop"}, "stable": {digests[1]}, "to": {digests[0]}}).want(http.StatusOK, "switched to", "by token:user1")
}
