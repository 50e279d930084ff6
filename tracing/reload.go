package tracing

// ObserveReload records whether the latest reload of the config file, secrets and certificates failed.
func (t *Pipeline) ObserveReload(failed bool) {
	if t.metrics != nil {
		t.metrics.reloadFailed.Store(failed)
	}
}
