package catalog

import (
	"cmp"
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Contract returns a contract. On a cache miss it asks the server.
func (d *Directory) Contract(ctx context.Context, name string) (broker.Contract, bool, error) {
	return seekIn(ctx, d, name, func(k *Known) map[string]broker.Contract { return k.contract })
}

// CheckContract is the sender's side check (CT-7, CT-9). If the directory has lost a dialog's contract, the dialog continues and
// allows all but system types.
func (d *Directory) CheckContract(ctx context.Context, contract string, initiator bool, typ string) error {
	typ = cmp.Or(typ, broker.TypeDefault)
	if contract == broker.ContractDefault {
		return model.CheckDirection(broker.DefaultContract(), initiator, typ)
	}
	c, _, err := seek(ctx, d, func(k *Known) (broker.Contract, bool) { // the cached contract may have gained the type since
		_, hasType := k.contract[contract].Messages[typ]
		return k.contract[contract], hasType
	})
	if err != nil {
		return err
	}
	if c.Messages == nil {
		c = broker.Contract{Name: contract, Messages: map[string]broker.Direction{typ: broker.ByAny}}
		for _, system := range []string{broker.TypeError, broker.TypeEndDialog, broker.TypeDialogTimer} {
			delete(c.Messages, system)
			delete(c.Messages, strings.Replace(system, "http:", "https:", 1))
		}
	}
	return model.CheckDirection(c, initiator, typ)
}

// ContractsOf returns a service's contracts in the comma-delimited form of the hash svc, which scripts search.
func (d *Known) ContractsOf(service string) string {
	out := ","
	for _, c := range d.services[service].Contracts {
		out += record.Escape(c) + ","
	}
	return out
}
