// Package queuecmd has the commands queue and subscription.
package queuecmd
