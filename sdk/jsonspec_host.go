//go:build !wasip1 && !parley_without_json

package sdk

// JSONSpec returns the message_json spec of the members that json.Unmarshal could store in v, or "" for the whole document.
// It exists outside WebAssembly only, where native handlers use it to skip the rest of a body.
func JSONSpec(v any) string { return jsonPlanFor(v).spec }
