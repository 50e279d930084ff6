package build

import "bytes"

// withoutJSON is the build tag that leaves Message.JSON out of the SDK, and with it encoding/json.
const withoutJSON = "parley_without_json"

// carriesJSON reports whether a module has encoding/json only because the SDK imports it. The linker leaves out unused functions but not
// package initializers, which would add 350 KB to a small plugin.
func carriesJSON(wasm []byte) bool {
	if !bytes.Contains(wasm, []byte("encoding/json.init\x00")) {
		return false
	}
	for _, called := range []string{"parley/sdk.Message.JSON\x00", "parley/sdk/flow.", "encoding/json/v2.unmarshalDecode\x00", "encoding/json/v2.marshalEncode\x00"} {
		if bytes.Contains(wasm, []byte(called)) {
			return false
		}
	}
	return true
}
