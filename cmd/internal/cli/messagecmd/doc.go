// Package messagecmd has the commands send, receive, peek, settle and message.
package messagecmd
