package sdks

import (
	"fmt"
	"strings"
)

// signedNumbers are parameters that may be below 0.
var signedNumbers = map[string]bool{"code": true, "level": true}

func writeC(numbers []constant, all []function) string {
	var b strings.Builder
	for _, c := range numbers {
		value := c.value
		if value[0] == '-' {
			value = "(" + value + ")"
		}
		fmt.Fprintf(&b, "#define PARLEY_%s %s%s\n", strings.ToUpper(strings.Join(c.name, "_")), value, c.doc)
	}
	b.WriteString("\n")
	for _, f := range all {
		writeHostC(&b, f)
	}
	for _, f := range all {
		b.WriteString("\n" + comment("//", f.doc))
		writeFunctionC(&b, f)
	}
	b.WriteString("\n#endif\n")
	return b.String()
}

// writeHostC declares the import.
func writeHostC(b *strings.Builder, f function) {
	var params []string
	for _, p := range f.params {
		switch p.kind {
		case text, data:
			params = append(params, "const void *"+p.name, "uint32_t "+p.name+"_len")
		case fill:
			params = append(params, "void *"+p.name, "uint32_t "+p.name+"_len")
		default:
			params = append(params, numberC(p)+" "+p.name)
		}
	}
	result := "int32_t"
	switch {
	case f.Result == "i64":
		result = "int64_t"
	case f.out:
		params = append(params, "int64_t *out")
	case f.result == text || f.result == data:
		params = append(params, "void *buf", "uint32_t buf_len")
	}
	fmt.Fprintf(b, "%s PARLEY_HOST(%s)(%s);\n", result, f.Name, orVoid(params))
}

func numberC(p param) string {
	switch {
	case p.kind == wide:
		return "int64_t"
	case signedNumbers[p.name]:
		return "int32_t"
	}
	return "uint32_t"
}

func orVoid(params []string) string {
	if len(params) == 0 {
		return "void"
	}
	return strings.Join(params, ", ")
}

// writeFunctionC is what a handler calls.
func writeFunctionC(b *strings.Builder, f function) {
	var params, args []string
	for _, p := range f.params {
		switch p.kind {
		case text, data:
			params, args = append(params, "parley_bytes "+p.name), append(args, p.name+".at", p.name+".len")
		case fill:
			params, args = append(params, "void *"+p.name, "uint32_t "+p.name+"_len"), append(args, p.name, p.name+"_len")
		default:
			params, args = append(params, numberC(p)+" "+p.name), append(args, p.name)
		}
	}
	call := func(more ...string) string {
		return "parley_v1_" + f.Name + "(" + strings.Join(append(args, more...), ", ") + ")"
	}
	head := func(result string) string {
		return fmt.Sprintf("%s parley_%s(%s)", result, f.Name, orVoid(params))
	}
	switch {
	case f.out:
		fmt.Fprintf(b, "%s {\n\tint64_t out = 0;\n\t%s;\n\treturn out;\n}\n", head("static inline int64_t"), call("&out"))
	case f.result == text || f.result == data:
		fmt.Fprintf(b, "%s {\n\tPARLEY_READ(%s);\n}\n", head("static inline parley_bytes"), call("buf", "buf_len"))
	case f.result == wide:
		fmt.Fprintf(b, "%s {\n\treturn %s;\n}\n", head("static inline int64_t"), call())
	case f.result == number || f.fails:
		result := "static inline int32_t"
		if f.fails {
			result = "PARLEY_CHECKED int32_t"
		}
		fmt.Fprintf(b, "%s {\n\treturn %s;\n}\n", head(result), call())
	default:
		fmt.Fprintf(b, "%s {\n\t%s;\n}\n", head("static inline void"), call())
	}
}
