// Package effect validates the effects that a handler stages and encodes them for the scripts. It may use packages catalog and
// promote and lower layers. It is used by turn and dialog. To add a kind of effect, start here.
package effect
