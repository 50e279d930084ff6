// Package definitioncmd has the commands service, contract, type, priority and notification.
package definitioncmd
