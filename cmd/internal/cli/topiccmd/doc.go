// Package topiccmd has the commands topic and rule.
package topiccmd
