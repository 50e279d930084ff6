package turn

// argument is one numbered argument of a script.
type argument struct {
	Name  string             // what the script calls it where it reads it
	Says  string             // how the script's header begins to explain it
	value func(*Request) any // a pointer, which costs no allocation where a value does
}

// vector is a row of arguments behind the numbered ones. How many they are, one of those says.
type vector struct {
	Name string
	of   func(*Request) []any
}

// Layout is the ARGV of a script: a Request in the order in which that script reads it.
type Layout struct {
	Arguments []argument
	Vectors   []vector
}

// The arguments that several scripts take.
var (
	argReader       = argument{"me", "reader", func(q *Request) any { return &q.Reader }}
	argNow          = argument{"now", "now in ms", func(q *Request) any { return &q.Now }}
	argLease        = argument{"ms", "lease ms", func(q *Request) any { return &q.Lease }}
	argFlags        = argument{"flags", "flags", func(q *Request) any { return &q.Flags }}
	argFree         = argument{"nfree", "number of free slots", func(q *Request) any { return len(q.Free) }}
	argHeld         = argument{"held", "record of units still held after this call", func(q *Request) any { return &q.Held }}
	argNamespace    = argument{"ns", "namespace", func(q *Request) any { return &q.Namespace }}
	argBytes        = argument{"bytes", "size of the committed messages", func(q *Request) any { return &q.Bytes }}
	argPlain        = argument{"nplain", "plain refs committed", func(q *Request) any { return len(q.Plain) }}
	argEffects      = argument{"neffects", "number of effects", func(q *Request) any { return q.Neffects }}
	argGroup        = argument{"group", "group to receive from", func(q *Request) any { return &q.Group }}
	argConversation = argument{"conversation", "conversation to receive from", func(q *Request) any { return &q.Conversation }}
	argNumber       = argument{"call_number", "number of this call", func(q *Request) any { return q.Number }}
	argLast         = argument{"last", "number of the last answered", func(q *Request) any { return &q.Last }}
	argFirst        = argument{"first", "least number of the committed messages", func(q *Request) any { return &q.First }}

	freeSlots  = vector{"free", func(q *Request) []any { return q.Free }}
	plainRefs  = vector{"plain", func(q *Request) []any { return q.Plain }}
	effectArgs = vector{"effects", func(q *Request) []any { return q.Effects }}
)

// The scripts that settle or hand out messages. TestLayouts holds their headers, and where they read ARGV, to these tables.
var (
	TurnLayout = Layout{
		[]argument{
			argReader, argNow, argLease, argFlags,
			{"top", "TOP", func(q *Request) any { return q.Top }},
			argFree,
			{"nempty", "of these, empty ones", func(q *Request) any { return q.Empty }},
			argHeld, argNamespace, argBytes, argPlain,
			{"nrefs", "group refs committed", func(q *Request) any { return len(q.Refs) }},
			{"ngroups", "groups committed", func(q *Request) any { return q.Ngroups }},
			{"ndc", "dc pairs", func(q *Request) any { return len(q.Dc) }},
			{"natt", "att fields to drop", func(q *Request) any { return len(q.Att) }},
			{"nsys", "handles of system messages committed", func(q *Request) any { return len(q.Sys) }},
			{"nhot", "hot groups", func(q *Request) any { return len(q.Hot) }},
			argEffects,
			{"nothers", "other units", func(q *Request) any { return q.Nothers }},
			argGroup, argConversation, argNumber, argLast,
			argFirst,
		},
		[]vector{
			freeSlots, plainRefs,
			{"refs", func(q *Request) []any { return q.Refs }},
			{"groups", func(q *Request) []any { return q.Groups }},
			{"dc", func(q *Request) []any { return q.Dc }},
			{"att", func(q *Request) []any { return q.Att }},
			{"sys", func(q *Request) []any { return q.Sys }},
			{"hot", func(q *Request) []any { return q.Hot }},
			effectArgs,
			{"others", func(q *Request) []any { return q.Others }},
		},
	}
	PlainLayout = Layout{
		[]argument{
			argNow, argReader, argLease, argNumber, argLast, argHeld, argBytes, argPlain, argFree,
			{"slots", "the free slots", func(q *Request) any { return q.joinedSlots() }},
			argFirst,
		},
		[]vector{plainRefs},
	}
	ReceiveLayout = Layout{
		[]argument{
			argNow, argFlags, argLease,
			{"ngroups", "groups and plain messages at most", func(q *Request) any { return q.Most }},
			{"top", "messages of one group at most", func(q *Request) any { return q.Top }},
			argGroup, argConversation,
			{"client", "who receives", func(q *Request) any { return &q.Client }},
		},
		[]vector{{"tokens", func(q *Request) []any { return q.Free }}},
	}
	SettleLayout = Layout{
		[]argument{
			argNow, argFlags, argNamespace, argNumber,
			{"n", "number of tokens", func(q *Request) any { return q.Nothers }},
			argEffects,
		},
		[]vector{effectArgs, {"tokens", func(q *Request) []any { return q.Others }}},
	}
)

// Args is the ARGV of a script, with head in front.
func (q *Request) Args(l *Layout, head ...any) []any {
	n := len(head) + len(l.Arguments)
	for i := range l.Vectors {
		n += len(l.Vectors[i].of(q))
	}
	args := append(make([]any, 0, n), head...)
	for i := range l.Arguments {
		args = append(args, l.Arguments[i].value(q))
	}
	for i := range l.Vectors {
		args = append(args, l.Vectors[i].of(q)...)
	}
	return args
}
