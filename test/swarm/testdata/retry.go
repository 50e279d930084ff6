package main

import "parley/sdk"

// This file is added to the plugin in the variant that retries single messages.

func init() { retryOf = func(m sdk.Message) func(error) error { return m.Retry } }
