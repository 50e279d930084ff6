// Package rollout tries a new version of a plugin beside the current one. It decides which of the two gets a unit of work, when a canary is aborted, and
// how a shadow's results differ.
//
// It depends on package host, to which Canary and Shadow are ordinary runners, and on the types of broker and model. It does not use Redis: package deploy
// adds up the hosts' counts and changes the deployment.
//
//	share.go       which units a canary gets                     pure rule
//	judge.go       when it is aborted                            pure rule
//	difference.go  what two attempts at a unit did differently   pure rule
//	canary.go      a Runner that splits the attempts
//	shadow.go      a Runner that repeats each attempt without effects, and compares the results
//	versions.go    the host's optional Runner interfaces, for both versions
package rollout
