package convert

// All converts each element of list. The result is never nil, so that JSON shows [].
func All[From, To any](list []From, convert func(*From) To) []To {
	all := make([]To, len(list))
	for i := range list {
		all[i] = convert(&list[i])
	}
	return all
}
