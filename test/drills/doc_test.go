// Package drills has no code. Its tests cause each incident of the runbook on real servers, and check that an operator is told and can repair it.
package drills
