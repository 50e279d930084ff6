package server

import "context"

// CheckPlugins loads and starts the plugins of opt.Config, and reads their secrets and those of its webhooks, as Open would. With opt.Client it
// starts the deployed versions, and otherwise does not use the broker.
func CheckPlugins(ctx context.Context, opt Options) error {
	s := &Server{opt: opt.withDefaults(), mayConnect: opt.Client != nil}
	s.log = s.opt.Logger
	s.life, s.endLife = context.WithCancel(ctx)
	defer s.Close()
	err := s.load(ctx)
	for i := 0; err == nil && i < len(s.opt.Config.Webhooks); i++ {
		_, err = s.readWebhookSecrets(s.opt.Config, i)
	}
	if err != nil {
		return err
	}
	return s.plugins.TryStart(ctx)
}
