package plugincmd

import (
	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/registry"
	"parley/internal/plugin/signature"
)

// sign vouches for a module.
func (g commands) sign() *cobra.Command {
	var key, password string
	cmd := &cobra.Command{
		Use:   "sign FILE.wasm|oci://HOST/REPOSITORY:TAG --key KEY",
		Short: "Sign a plugin for hosts that require signatures",
		Long: `Sign a plugin for hosts that require signatures (host.require_signature). A file's signature is written to
FILE.wasm.sig, replacing any earlier one; an artifact's is stored in its registry. Both use the cosign format, without a
transparency log. Refer to an artifact by the digest that plugin push printed: with only a tag, you sign whatever the
tag points to now.

KEY is a PEM private key, Ed25519 or ECDSA P-256. For an encrypted cosign key, set PARLEY_KEY_PASSWORD or
PARLEY_KEY_PASSWORD_FILE.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := readKey(key)
			if err != nil {
				return err
			}
			signer, err := signature.ParseSigner(key, text, password)
			if err != nil {
				return err
			}
			if deploy.InRegistry(args[0]) {
				ref, err := registry.Parse(args[0])
				if err != nil {
					return err
				}
				s, err := g.Settings.Registries.Sign(cmd.Context(), ref, signer)
				if err != nil {
					return err
				}
				return g.printSigned(cmd, SignedJSON{s.Reference.String(), s.SHA256, key})
			}
			return g.signFile(cmd, args[0], signer)
		},
	}
	cmd.Flags().StringVar(&key, "key", "", "file with the private key")
	cmd.Flags().StringVar(&password, "key-password", "", "password of an encrypted cosign key; prefer PARLEY_KEY_PASSWORD")
	g.Settings.RegistryFlags(cmd.Flags())
	return cmd
}

// readKey reads a file that --key names.
func readKey(file string) ([]byte, error) {
	if file == "" {
		return nil, cmdutil.Usagef("--key FILE is missing")
	}
	text, err := config.ReadText(file, signature.MaxKeyBytes)
	if err != nil {
		return nil, cmdutil.Usagef("the key %s cannot be read: %v", file, err)
	}
	return text, nil
}

// signFile writes the signature of a module beside it.
func (g commands) signFile(cmd *cobra.Command, file string, signer *signature.Signer) error {
	code, err := config.ReadFile(file, config.MaxModuleBytes)
	if err != nil {
		return cmdutil.Usagef("the module %s cannot be read: %v; to sign a folder, build it first with parley plugin build", file, err)
	}
	made, err := signer.Sign(code)
	if err != nil {
		return err
	}
	if err := replaceFile(deploy.SignatureFile(file), signature.Format([]broker.ModuleSignature{{Signature: made}})); err != nil {
		return err
	}
	return g.printSigned(cmd, SignedJSON{file, deploy.Digest(code), signer.Key().Name()})
}

func (g commands) printSigned(cmd *cobra.Command, j SignedJSON) error {
	return g.Out.Object(cmd, j, "module", j.Module, "sha256", j.SHA256, "signed by", j.Key)
}

// verify compares the signatures of a module with a key, as hosts do.
func (g commands) verify() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use:   "verify FILE.wasm|oci://HOST/REPOSITORY:TAG --key KEY",
		Short: "Check that a plugin was signed by a key",
		Long: `Verify a plugin's signature as hosts do. KEY is a file of PEM public keys, one of which must have signed the plugin.
Otherwise the command prints the reason and exits with 2.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := readKey(key)
			if err != nil {
				return err
			}
			keys, err := signature.ParseKeys(key, text)
			if err != nil {
				return err
			}
			name, module, signatures, err := g.signedModule(cmd, args[0])
			if err != nil {
				return err
			}
			by, err := signature.Check(module, signatures, keys)
			if err != nil {
				return nameFile(name, err)
			}
			return g.printSigned(cmd, SignedJSON{name, module.SHA256, by.Name()})
		},
	}
	cmd.Flags().StringVar(&key, "key", "", "file with the public key")
	g.Settings.RegistryFlags(cmd.Flags())
	return cmd
}

// signedModule returns what signatures there are of a module, and what they have to
// be for. One in a registry is not fetched: its manifest names it.
func (g commands) signedModule(cmd *cobra.Command, source string) (name string, m signature.Module, all []broker.ModuleSignature, err error) {
	if !deploy.InRegistry(source) {
		if m.Code, err = config.ReadFile(source, config.MaxModuleBytes); err != nil {
			return source, m, nil, cmdutil.Usagef("the module %s cannot be read: %v", source, err)
		}
		m.SHA256 = deploy.Digest(m.Code)
		all, err = deploy.ReadSignatures(source)
		return source, m, all, err
	}
	ref, err := registry.Parse(source)
	if err != nil {
		return source, m, nil, err
	}
	s, err := g.Settings.Registries.Signatures(cmd.Context(), ref)
	if err != nil {
		return source, m, nil, err
	}
	return s.Reference.String(), signature.Module{SHA256: s.SHA256}, s.Signatures, nil
}
