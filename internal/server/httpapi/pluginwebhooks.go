package httpapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"parley/api"
	"parley/internal/server/httpapi/internal/webhook"
)

// PluginWebhook is a template's webhook for one plugin. It has no secrets if the plugin has none, or does not exist.
type PluginWebhook struct {
	Webhook
	Template string
	Rejected func(isVerified bool, why string) // tells the plugin's owner; may be nil
}

// leastRejectionTime hides whether a delivery's plugin was read from Redis, and so whether it exists.
const leastRejectionTime = 25 * time.Millisecond

// findPluginWebhook sets c.pluginWebhook.
func (c *call) findPluginWebhook() (err error) {
	if find := c.h.options.PluginWebhook; find != nil {
		c.pluginWebhook, err = find(c.ctx, c.param("plugin"), c.param("name"))
	}
	if err == nil && c.pluginWebhook == nil {
		return errNoWebhook
	}
	return err
}

// deliverToPlugin verifies with a random secret if there is no usable one. So an unknown plugin gets the very answer of a wrong signature.
func (h *Handler) deliverToPlugin(ctx context.Context, c *call, _ *none) (api.Receipt, error) {
	began := time.Now()
	if err := c.findPluginWebhook(); err != nil {
		return api.Receipt{}, err
	}
	w := c.pluginWebhook
	verifier, unusable := webhook.New(w.Signing)
	if unusable != nil {
		w.Signing.Secrets = []string{rand.Text()}
		verifier, _ = webhook.New(w.Signing) // the config file's check has covered the rest
	}
	receipt, err := h.deliverTo(ctx, c, newEndpoint(w.Webhook, verifier))
	if err != nil && !c.rejection.verified {
		c.answerAt = began.Add(leastRejectionTime)
	}
	if err != nil && w.Rejected != nil {
		p, isProblem := errors.AsType[*problem](err)
		if !isProblem {
			p = c.describe(err) // without what only an operator may see
		}
		w.Rejected(c.rejection.verified, cmp.Or[error](unusable, p).Error())
	}
	return receipt, err
}
