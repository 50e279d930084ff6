// Package releases tests that a bad release of a plugin fails its pipeline, and that a good one passes. PARLEY_TEST_BINARY names another build of parley to test.
package releases
