// Package setid gives the embedded server XGROUP SETID, which miniredis lacks.
package setid

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"

	miniserver "github.com/alicebob/miniredis/v2/server"
)

// Answer reports whether the command is a script's XGROUP SETID, and then moves the group's cursor forward, by reading without a pending list.
func Answer(server *miniserver.Server, peer *miniserver.Peer, command string, args []string) bool {
	if command != "XGROUP" || len(args) != 4 || args[0] != "SETID" {
		return false
	}
	stream, group, id := args[1], args[2], args[3]
	call := func(args ...string) []any {
		var reply bytes.Buffer
		w := bufio.NewWriter(&reply)
		inner := miniserver.NewPeer(w)
		inner.Ctx = peer.Ctx // the script holds the server's lock
		server.Dispatch(inner, args)
		_ = w.Flush()
		parsed, _ := miniserver.ParseReply(bufio.NewReader(&reply))
		list, _ := parsed.([]any)
		return list
	}
	info := call("XINFO", "GROUPS", stream)[0].([]any)
	cursor := info[slices.Index(info, any("last-delivered-id"))+1].(string)
	if n := len(call("XRANGE", stream, "("+cursor, id)); n > 0 {
		call("XREADGROUP", "GROUP", group, "backlog", "COUNT", strconv.Itoa(n), "NOACK", "STREAMS", stream, ">")
	}
	peer.WriteOK()
	return true
}
