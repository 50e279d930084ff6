package guest

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"github.com/tetratelabs/wazero/api"
)

// The arguments and the environment do not go through wazero, which copies the whole environment for each variable that it is given,
// and does not charge the guest for what it reads.

// programName is argv[0]. It is constant so that fuel does not depend on the plugin's name.
const programName = "plugin"

func (in *instance) arguments() []string { return in.plugin.argv }

// environment returns the variables as NAME=value. They never change, because new secrets replace the instance.
func (in *instance) environment() []string {
	if in.environ != nil {
		return in.environ
	}
	p, variables := in.plugin, map[string]string{}
	secrets := p.grantedSecrets(in.secrets)
	if p.program.isGo {
		variables["GOMEMLIMIT"] = p.collectorLimit()
	}
	maps.Copy(variables, p.opts.Env)
	maps.Copy(variables, secrets)
	if in.messageVariables != nil {
		addVariables(in.messageVariables, "PARLEY_SECRET_", secrets)
		maps.DeleteFunc(in.messageVariables, func(_, value string) bool { return value == "" })
		maps.Copy(variables, in.messageVariables)
	}
	in.environ = make([]string, 0, len(variables))
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if !strings.ContainsRune(variables[name], 0) { // a zero byte would end the value early
			in.environ = append(in.environ, name+"="+variables[name])
		}
	}
	return in.environ
}

// hasStartupInputs reports whether the plugin gives a starting instance anything through WASI that another plugin of the module may lack.
func (p *Plugin) hasStartupInputs() bool {
	return len(p.opts.Args)+len(p.opts.Env)+len(p.grantedSecrets(p.opts.Secrets.current())) > 0
}

// stringSizes implements args_sizes_get or environ_sizes_get, which return the number of strings and their bytes.
func stringSizes(list func(*instance) []string) wasiFunction {
	return func(in *instance, mem api.Memory, stack []uint64) int64 {
		texts, size := list(in), 0
		for _, text := range texts {
			size += len(text) + 1
		}
		in.charge(len(texts) * bytesPerUnit)
		if !mem.WriteUint32Le(uint32(stack[0]), uint32(len(texts))) || !mem.WriteUint32Le(uint32(stack[1]), uint32(size)) {
			return wasiFault
		}
		return 0
	}
}

// stringContents implements args_get or environ_get, which write the strings and a pointer to each.
func stringContents(list func(*instance) []string) wasiFunction {
	return func(in *instance, mem api.Memory, stack []uint64) int64 {
		texts := list(in)
		pointers, ok := mem.Read(uint32(stack[0]), uint32(4*len(texts)))
		if !ok {
			return wasiFault
		}
		at := uint32(stack[1])
		for i, text := range texts {
			in.charge(len(text) + bytesPerUnit)
			buf, ok := mem.Read(at, uint32(len(text)+1))
			if !ok {
				return wasiFault
			}
			binary.LittleEndian.PutUint32(pointers[4*i:], at)
			buf[copy(buf, text)] = 0
			at += uint32(len(buf))
		}
		return 0
	}
}
