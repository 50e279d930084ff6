package sdks

import (
	"fmt"
	"strings"
)

func writeAssemblyScript(numbers []constant, all []function) string {
	var b strings.Builder
	for _, c := range numbers {
		typ := "u32"
		if c.signed {
			typ = "i32"
		}
		fmt.Fprintf(&b, "export const %s: %s = %s;%s\n", strings.ToUpper(strings.Join(c.name, "_")), typ, c.value, c.doc)
	}
	b.WriteString("\n")
	for _, f := range all {
		writeHostAS(&b, f)
	}
	for _, f := range all {
		b.WriteString("\n/**\n" + comment(" *", f.doc) + " */\n")
		writeFunctionAS(&b, f)
	}
	return b.String()
}

// writeHostAS declares the import.
func writeHostAS(b *strings.Builder, f function) {
	var params []string
	for _, p := range f.params {
		switch p.kind {
		case text, data, fill:
			params = append(params, p.name+": usize", p.name+"_len: i32")
		default:
			params = append(params, p.name+": "+numberRust(p))
		}
	}
	switch {
	case f.out:
		params = append(params, "out: usize")
	case f.result == text || f.result == data:
		params = append(params, "buf: usize", "buf_len: i32")
	}
	fmt.Fprintf(b, "// @ts-ignore: decorator\n@external(\"parley_v1\", %q)\ndeclare function host_%s(%s): %s;\n", f.Name, f.Name, strings.Join(params, ", "), f.Result)
}

// writeFunctionAS is what a handler calls.
func writeFunctionAS(b *strings.Builder, f function) {
	var params, args []string
	encoded := ""
	for _, p := range f.params {
		name := p.name
		switch p.kind {
		case text:
			params = append(params, name+": string")
			encoded += "  const " + name + "_ = bytes(" + name + ");\n"
			args = append(args, "at("+name+"_)", name+"_.byteLength")
		case data, fill:
			params, args = append(params, name+": ArrayBuffer"), append(args, "at("+name+")", name+".byteLength")
		default:
			params, args = append(params, name+": "+numberRust(p)), append(args, name)
		}
	}
	call := func(more ...string) string {
		return "host_" + f.Name + "(" + strings.Join(append(args, more...), ", ") + ")"
	}
	result, body := "", ""
	switch {
	case f.out:
		result, body = "i64", "check("+call("at(scratch)")+");\n  return load<i64>(at(scratch));"
	case f.result == text || f.result == data:
		result, body = readAS(f, call("at(buf)", "buf.byteLength"))
	case f.result == wide:
		result, body = "i64", "return "+call()+";"
	case f.result == number:
		result, body = "i32", "return check("+call()+");"
		if !f.fails {
			body = "return " + call() + ";"
		}
	case f.fails:
		result, body = "void", "check("+call()+");"
	default:
		result, body = "void", call()+";"
	}
	fmt.Fprintf(b, "export function %s(%s): %s {\n%s  %s\n}\n", camel(f.Name), strings.Join(params, ", "), result, encoded, body)
}

// readAS is the result and the text of a function that returns a value.
func readAS(f function, call string) (result, body string) {
	result, value := "ArrayBuffer", "taken(buf, len)"
	if f.result == text {
		result, value = "string", "String.UTF8.decodeUnsafe(at(buf), len)"
	}
	none := ""
	if f.absent {
		result += " | null"
		none = "  if (len == ERR_NOT_FOUND) return null;\n"
		if f.fails {
			none = "  if (absent(len)) return null;\n"
		}
	}
	body = "let buf = scratch;\n  let len = " + call + ";\n" + none
	if f.fails {
		body += "  len = check(len);\n"
	}
	return result, body + "  if (len > buf.byteLength) {\n    buf = new ArrayBuffer(len);\n    " + call + ";\n  }\n  return " + value + ";"
}
