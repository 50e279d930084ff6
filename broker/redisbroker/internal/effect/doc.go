// Package effect owns effects that a handler stages: the check at staging time and the form in which scripts take them. It may
// use packages catalog and promote and lower layers. It is used by turn and dialog. A new effect begins here.
package effect
