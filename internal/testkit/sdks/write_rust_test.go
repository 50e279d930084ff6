package sdks

import (
	"fmt"
	"strings"
)

func writeRust(numbers []constant, all []function) string {
	var b strings.Builder
	var names strings.Builder
	for _, c := range numbers {
		name := strings.ToUpper(strings.Join(c.name, "_"))
		typ, value := "u32", c.value
		switch {
		case c.name[0] == "err":
			typ, value = "Error", "Error("+c.value+")"
			fmt.Fprintf(&names, "        %s => %q,\n", name, name)
		case c.signed:
			typ = "i32"
		}
		fmt.Fprintf(&b, "pub const %s: %s = %s;%s\n", name, typ, value, c.doc)
	}
	fmt.Fprintf(&b, "\nfn name_of(error: Error) -> &'static str {\n    match error {\n%s        _ => \"an error that this SDK does not know\",\n    }\n}\n", &names)
	b.WriteString("\nmod host {\n    #[link(wasm_import_module = \"parley_v1\")]\n    extern \"C\" {\n")
	for _, f := range all {
		writeHostRust(&b, f)
	}
	b.WriteString("    }\n}\n")
	for _, f := range all {
		b.WriteString("\n" + comment("///", f.doc))
		writeFunctionRust(&b, f)
	}
	return b.String()
}

// typ is a parameter's name in languages where type is a word of the language.
func typ(name string) string {
	if name == "type" {
		return "typ"
	}
	return name
}

func numberRust(p param) string {
	switch {
	case p.kind == wide:
		return "i64"
	case signedNumbers[p.name]:
		return "i32"
	}
	return "u32"
}

// writeHostRust declares the import.
func writeHostRust(b *strings.Builder, f function) {
	var params []string
	for _, p := range f.params {
		name := typ(p.name)
		switch p.kind {
		case text, data:
			params = append(params, name+": *const u8", name+"_len: usize")
		case fill:
			params = append(params, name+": *mut u8", name+"_len: usize")
		default:
			params = append(params, name+": "+numberRust(p))
		}
	}
	switch {
	case f.out:
		params = append(params, "out: *mut i64")
	case f.result == text || f.result == data:
		params = append(params, "buf: *mut u8", "buf_len: usize")
	}
	fmt.Fprintf(b, "        pub fn %s(%s) -> %s;\n", f.Name, strings.Join(params, ", "), f.Result)
}

// writeFunctionRust is what a handler calls.
func writeFunctionRust(b *strings.Builder, f function) {
	var params, args []string
	owned := ""
	for _, p := range f.params {
		name := typ(p.name)
		switch p.kind {
		case text:
			params, args = append(params, name+": &str"), append(args, name+".as_ptr()", name+".len()")
		case data:
			params, args = append(params, name+": impl AsRef<[u8]>"), append(args, name+".as_ptr()", name+".len()")
			owned += "    let " + name + " = " + name + ".as_ref();\n"
		case fill:
			params, args = append(params, name+": &mut [u8]"), append(args, name+".as_mut_ptr()", name+".len()")
		default:
			params, args = append(params, name+": "+numberRust(p)), append(args, name)
		}
	}
	call := func(more ...string) string {
		return "unsafe { host::" + f.Name + "(" + strings.Join(append(args, more...), ", ") + ") }"
	}
	read := "value(|buf, buf_len| " + call("buf", "buf_len") + ")"
	result, body := "", ""
	switch {
	case f.out:
		result, body = "Result<i64>", "let mut out = 0;\n    check("+call("&mut out")+")?;\n    Ok(out)"
	case f.result == text && f.absent:
		result, body = "Option<String>", read+".ok().map(text)"
	case f.result == text && f.fails:
		result, body = "Result<String>", read+".map(text)"
	case f.result == text:
		result, body = "String", read+".map(text).unwrap_or_default()"
	case f.result == data && f.absent:
		result, body = "Result<Option<Vec<u8>>>", "present("+read+")"
	case f.result == data:
		result, body = "Result<Vec<u8>>", read
	case f.result == wide:
		result, body = "i64", call()
	case f.result == number && f.fails:
		result, body = "Result<u32>", "check("+call()+")"
	case f.result == number:
		result, body = "u32", "check("+call()+").unwrap_or(0)"
	case f.fails:
		result, body = "Result<()>", "check("+call()+").map(drop)"
	default:
		body = strings.Replace(call(), ") }", "); }", 1)
	}
	if result != "" {
		result = " -> " + result
	}
	fmt.Fprintf(b, "pub fn %s(%s)%s {\n%s    %s\n}\n", f.Name, strings.Join(params, ", "), result, owned, body)
}
