package sdks

import (
	"fmt"
	"strings"
)

// titled is the name of an error in Zig: ERR_NO_UNIT is NoUnit.
func titled(words []string) string {
	all := camel("x_" + strings.Join(words, "_"))
	return all[1:]
}

func writeZig(numbers []constant, all []function) string {
	var b, errors, checks strings.Builder
	for _, c := range numbers {
		if c.name[0] == "err" {
			name := titled(c.name[1:])
			fmt.Fprintf(&errors, "    %s,%s\n", name, c.doc)
			fmt.Fprintf(&checks, "        %s => error.%s,\n", c.value, name)
			continue
		}
		typ := "u32"
		if c.signed {
			typ = "i32"
		}
		fmt.Fprintf(&b, "pub const %s: %s = %s;%s\n", strings.Join(c.name, "_"), typ, c.value, c.doc)
	}
	fmt.Fprintf(&b, "\n/// Why the host refused a call.\npub const Error = error{\n%s    OutOfMemory,\n    Unknown, // a later version of Parley has more\n};\n", &errors)
	fmt.Fprintf(&b, "\nfn check(answer: i32) Error!u32 {\n    if (answer >= 0) return @intCast(answer);\n    const err = switch (answer) {\n%s        else => error.Unknown,\n    };\n    refused = err;\n    return err;\n}\n", &checks)
	b.WriteString("\nconst host = struct {\n")
	for _, f := range all {
		writeHostZig(&b, f)
	}
	b.WriteString("};\n")
	for _, f := range all {
		b.WriteString("\n" + comment("///", f.doc))
		writeFunctionZig(&b, f)
	}
	return b.String()
}

// writeHostZig declares the import.
func writeHostZig(b *strings.Builder, f function) {
	var params []string
	for _, p := range f.params {
		switch p.kind {
		case text, data:
			params = append(params, "[*]const u8", "usize")
		case fill:
			params = append(params, "[*]u8", "usize")
		default:
			params = append(params, numberRust(p))
		}
	}
	switch {
	case f.out:
		params = append(params, "*align(1) i64")
	case f.result == text || f.result == data:
		params = append(params, "[*]u8", "usize")
	}
	fmt.Fprintf(b, "    extern \"parley_v1\" fn %s(%s) %s;\n", f.Name, strings.Join(params, ", "), f.Result)
}

// writeFunctionZig is what a handler calls.
func writeFunctionZig(b *strings.Builder, f function) {
	var params, args []string
	for _, p := range f.params {
		name := typ(p.name)
		switch {
		case p.kind == text || p.kind == data:
			params, args = append(params, name+": []const u8"), append(args, "at("+name+")", name+".len")
		case p.kind == fill:
			params, args = append(params, name+": []u8"), append(args, name+".ptr", name+".len")
		case name == "index": // for counts them with usize
			params, args = append(params, name+": usize"), append(args, "@intCast("+name+")")
		default:
			params, args = append(params, name+": "+numberRust(p)), append(args, name)
		}
	}
	call := func(more ...string) string {
		return "host." + f.Name + "(" + strings.Join(append(args, more...), ", ") + ")"
	}
	read := func(try string) string {
		return "const n = " + try + ";\n    if (n <= scratch.len) return try allocator.dupe(u8, scratch[0..n]);\n" +
			"    const buf = try allocator.alloc(u8, n);\n    _ = " + call("buf.ptr", "buf.len") + ";\n    return buf;"
	}
	first := call("&scratch", "scratch.len")
	result, body := "", ""
	switch {
	case f.out:
		result, body = "Error!i64", "var out: i64 = 0;\n    _ = try check("+call("&out")+");\n    return out;"
	case f.absent:
		result, body = "Error!?[]const u8", read("check("+first+") catch |err| return absent(err)")
	case f.result == text || f.result == data:
		result, body = "Error![]const u8", read("try check("+first+")")
	case f.result == wide:
		result, body = "i64", "return "+call()+";"
	case f.result == number && f.fails:
		result, body = "Error!u32", "return check("+call()+");"
	case f.result == number:
		result, body = "u32", "return @intCast("+call()+");"
	case f.fails:
		result, body = "Error!void", "_ = try check("+call()+");"
	default:
		result, body = "void", "_ = "+call()+";"
	}
	fmt.Fprintf(b, "pub fn %s(%s) %s {\n    %s\n}\n", camel(f.Name), strings.Join(params, ", "), result, body)
}
