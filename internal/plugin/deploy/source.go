package deploy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/plugin/registry"
	"parley/internal/plugin/signature"
	"parley/internal/runner/packed"
)

// Module is a WebAssembly module and where it came from.
type Module struct {
	Code       []byte
	From       string                   // the source; a registry reference has the digest that its tag resolved to
	Signatures []broker.ModuleSignature // not verified
}

// Digest returns the SHA-256 of a module in hexadecimal.
func Digest(code []byte) string {
	sum := sha256.Sum256(code)
	return hex.EncodeToString(sum[:])
}

// InRegistry reports whether source is a registry reference rather than a file or folder.
func InRegistry(source string) bool { return strings.HasPrefix(source, config.RegistryScheme) }

// Load pulls a module from a registry, reads a .wasm file and its signatures, or builds a folder. If only the signatures are unreadable, it returns
// both the module and the error.
func Load(ctx context.Context, registries registry.Client, source string) (Module, error) {
	if InRegistry(source) {
		return Pull(ctx, registries, source)
	}
	info, err := os.Stat(source)
	if err != nil {
		return Module{}, fmt.Errorf("source %s: there is no such file or folder", source)
	}
	if info.IsDir() {
		code, err := pluginbuild.Compile(ctx, source)
		return Module{Code: code, From: source}, err
	}
	code, err := config.ReadFile(source, config.MaxModuleBytes)
	if err != nil {
		return Module{}, fmt.Errorf("source %s cannot be read: %w", source, err)
	}
	if err := checkPacked(source, code); err != nil {
		return Module{}, err
	}
	signatures, err := ReadSignatures(source)
	return Module{code, source, signatures}, err
}

// checkPacked rejects a prebuilt module that would run without the files of the manifest beside it.
func checkPacked(source string, code []byte) error {
	dir, name := filepath.Dir(source), filepath.Base(source)
	beside, _ := pluginbuild.Manifest(dir) // only a build needs a valid one
	if beside == nil || len(beside.Files) == 0 || packed.Section(code, manifest.Section) != nil {
		return nil
	}
	hasNoOtherCode := beside.Module == "" && pluginbuild.Language(dir) == ""
	if hasNoOtherCode || filepath.Clean(beside.Module) == name {
		return broker.ErrInvalid.With("%s does not contain the files of the %s beside it; set module: %s there, and use the folder as the source", source, manifest.File, name)
	}
	return nil
}

// Pull fetches a module from a registry.
func Pull(ctx context.Context, registries registry.Client, source string) (Module, error) {
	ref, err := registry.Parse(source)
	if err != nil {
		return Module{}, err
	}
	a, err := registries.Pull(ctx, ref)
	if a == nil {
		return Module{}, err
	}
	return Module{a.Module, a.Reference.String(), a.Signatures}, err
}

// SignatureFile returns the path of the signatures of a module file.
func SignatureFile(module string) string { return module + ".sig" }

// BundleFile returns the conventional path for the output of cosign sign-blob --bundle.
func BundleFile(module string) string { return module + ".sigstore.json" }

// ReadSignatures returns the signatures stored next to a module file, if any.
func ReadSignatures(module string) ([]broker.ModuleSignature, error) {
	own, err := signaturesIn(SignatureFile(module), module)
	if err != nil {
		return nil, err
	}
	bundled, err := signaturesIn(BundleFile(module), module)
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
