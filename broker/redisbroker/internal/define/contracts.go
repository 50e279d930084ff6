package define

import (
	"maps"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// typesNotIn returns the entries of a contract that another one lacks or has with another sender, as the config file writes them.
func typesNotIn(contract, other broker.Contract) (entries []string) {
	for _, name := range slices.Sorted(maps.Keys(contract.Messages)) {
		if sender := contract.Messages[name]; other.Messages[name] != sender {
			entries = append(entries, name+": "+string(sender))
		}
	}
	return entries
}

// keepsGrownContract reports whether a change is left out because its file is from before the contract gained types. A host must still start
// with such a file, and a rollback must still work.
func (p *plan) keepsGrownContract(c *model.Change, old, wanted broker.Definition) bool {
	grown, isContract := old.(broker.Contract)
	mayBeEarlier := p.origin.Yield || p.origin.Replaces > 0
	if !isContract || !mayBeEarlier || len(typesNotIn(wanted.(broker.Contract), grown)) > 0 {
		return false
	}
	c.Action, c.Detail = model.ActionKeep, "a contract cannot lose message types; this file wants "+c.Detail
	return true
}
