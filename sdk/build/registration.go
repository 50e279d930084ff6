package build

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
)

// checkRegistration rejects a main package that registers its handler only in main, which never runs. It leaves every less certain case to
// the start of the module.
func checkRegistration(dir string, files []string) (inMain error) {
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil // the compiler reports it
		}
		for _, declaration := range file.Decls {
			function, isFunction := declaration.(*ast.FuncDecl)
			isMain := isFunction && function.Recv == nil && function.Name.Name == "main"
			switch call := registrationIn(declaration); {
			case isFunction && function.Name.Name == "init", call != "" && !isMain:
				return nil
			case call != "":
				inMain = fmt.Errorf("%s calls %s from main, which never runs: call it from init, and leave main empty", name, call)
			}
		}
	}
	return inMain
}

func registrationIn(declaration ast.Decl) string {
	for node := range ast.Preorder(declaration) {
		if selector, ok := node.(*ast.SelectorExpr); ok && selector.Sel.Name == "Handle" {
			if from, ok := selector.X.(*ast.Ident); ok && (from.Name == "sdk" || from.Name == "flow") {
				return from.Name + ".Handle"
			}
		}
	}
	return ""
}
