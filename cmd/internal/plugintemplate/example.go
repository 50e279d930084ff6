package plugintemplate

import (
	"bytes"
	"errors"
	"maps"
	"path"
	"strings"

	"parley/broker"
	"parley/plugins/examples"
)

const exampleShop = "shop"

// exampleFiles returns the guide's finished shop. In Go, it takes those files of the TypeScript shop that belong to no language.
func exampleFiles(lang string, kind projectKind) (map[string][]byte, error) {
	if !kind.isPlugin {
		return nil, broker.ErrInvalid.With("the example shop is written in typescript and in go, not in %s", lang)
	}
	own, err := files(examples.Shops, "shop", exampleShop)
	commands := struct {
		readmeCommands
		StandIn string
	}{kind.commands, "node tools/standin.mjs"}
	if lang == "go" {
		maps.DeleteFunc(own, func(name string, _ []byte) bool { return path.Ext(name) != ".yaml" && path.Ext(name) != ".sql" })
		code, codeErr := files(examples.Shops, "shop-go", exampleShop)
		for name, text := range code {
			own[name] = bytes.TrimPrefix(text, []byte("//go:build example\n\n"))
		}
		plugin, pluginErr := files(templates, lang, exampleShop)
		own["go.mod"], commands.StandIn, err = plugin["go.mod"], "go run ./tools/standin", errors.Join(err, codeErr, pluginErr)
	}
	readme, readmeErr := render("example.md.template", commands)
	own["README.md"] = readme
	return own, errors.Join(err, readmeErr)
}

// exampleVariables returns the lines of the shop's .env.
func exampleVariables() []string {
	text, _ := examples.Shops.ReadFile("shop/.env.example") // it is embedded
	return strings.Fields(string(text))
}
