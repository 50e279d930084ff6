package effect

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"parley/internal/model"
)

// fromPlugin returns the effects of a template's plugin as they are stored. Each message names the plugin. In another queue its ids begin with
// that name, so that they cannot suppress, block, signal or cancel what another plugin has sent there. A child's id is unique without that.
func fromPlugin(plugin string, effects []model.Effect) []model.Effect {
	effects = slices.Clone(effects)
	for i := range effects {
		e, m := &effects[i], &effects[i].Message
		switch e.Kind {
		case model.EffectSendTo, model.EffectSignal, model.EffectCancelJob:
			if e.Queue != plugin {
				m.MessageID, m.SessionID = ownID(plugin, m.MessageID), ownID(plugin, m.SessionID)
			}
		case model.EffectSend, model.EffectChild:
		default:
			continue
		}
		properties := make(map[string]string, len(m.Properties)+1)
		maps.Copy(properties, m.Properties)
		m.Properties, properties[model.PropertyPlugin] = properties, plugin
	}
	return effects
}

// ownID replaces an id that would become too long with its hash.
func ownID(plugin, id string) string {
	if id == "" {
		return ""
	}
	if own := plugin + ":" + id; utf8.RuneCountInString(own) <= model.MaxIDChars {
		return own
	}
	sum := sha256.Sum256([]byte(id))
	return fmt.Sprintf("%s:%x", plugin, sum[:16])
}
