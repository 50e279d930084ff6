package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"parley/broker"
	"parley/host/config"
	"parley/host/pluginbuild"
	"parley/host/registry"
	"parley/host/signature"
)

// sourced is the module that a source stands for.
type sourced struct {
	code       []byte
	from       string                   // the source; one in a registry has the digest that its tag means now
	signatures []broker.ModuleSignature // that came with the module; nobody has checked them
}

// inRegistry tells a module in a registry from a file or folder.
func inRegistry(source string) bool { return strings.HasPrefix(source, config.RegistryScheme) }

// moduleOf pulls a module from a registry, reads a .wasm file with the signatures
// beside it, or builds a folder. If only the signatures cannot be read, it returns
// the module with the error.
func (s *settings) moduleOf(ctx context.Context, source string) (sourced, error) {
	if inRegistry(source) {
		return s.pull(ctx, source)
	}
	info, err := os.Stat(source)
	if err != nil {
		return sourced{}, fmt.Errorf("source %s: there is no such file or folder", source)
	}
	if info.IsDir() {
		code, err := pluginbuild.Compile(ctx, source)
		return sourced{code: code, from: source}, err
	}
	code, err := config.ReadFile(source, config.MaxModuleBytes)
	if err != nil {
		return sourced{}, fmt.Errorf("source %s cannot be read: %w", source, err)
	}
	signatures, err := signaturesBeside(source)
	return sourced{code, source, signatures}, err
}

// pull fetches a module from a registry.
func (s *settings) pull(ctx context.Context, source string) (sourced, error) {
	ref, err := registry.Parse(source)
	if err != nil {
		return sourced{}, err
	}
	a, err := s.registries.Pull(ctx, ref)
	if a == nil {
		return sourced{}, err
	}
	return sourced{a.Module, a.Reference.String(), a.Signatures}, err
}

// signatureFile is where the signatures of a module are that is a file.
func signatureFile(module string) string { return module + ".sig" }

// bundleFile is the conventional name for the output of cosign sign-blob --bundle.
func bundleFile(module string) string { return module + ".sigstore.json" }

// signaturesBeside are those of a module that is a file, none when it has none.
func signaturesBeside(module string) ([]broker.ModuleSignature, error) {
	own, err := signaturesIn(signatureFile(module), module)
	if err != nil {
		return nil, err
	}
	bundled, err := signaturesIn(bundleFile(module), module)
	return append(own, bundled...), err
}

// signaturesIn reads one file with signatures of module. A missing file has none.
func signaturesIn(file, module string) ([]broker.ModuleSignature, error) {
	text, err := config.ReadText(file, signature.MaxFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var all []broker.ModuleSignature
	if err == nil {
		all, err = signature.Parse(text)
	}
	if err != nil {
		return nil, broker.ErrInvalid.With("the signatures of %s in %s cannot be read: %v; sign it again with parley plugin sign, or delete that file", module, file, err)
	}
	return all, nil
}
