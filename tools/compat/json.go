package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// object is a struct with json tags, or a map[string]any that a command prints: the output of a command, a file, or a record in etcd.
type object struct {
	name    string   // FOLDER.TYPE, or FOLDER.FUNCTION for a map, or a struct without a name
	members []string // and the embedded types, which contribute theirs
}

// compareJSON compares the JSON that the contract does not describe, such as the output of
// "graven volume serve -o json". Each released object needs a successor with all its members.
// Types that are not exported may be renamed and moved, so the successor is the type of the same
// name, or else any new type that has the members.
func compareJSON(released, current source) (changes []string, err error) {
	before, err := objects(os.DirFS(released.dir))
	if err != nil {
		return nil, err
	}
	after, err := objects(os.DirFS(current.dir))
	if err != nil {
		return nil, err
	}
	for _, old := range before {
		lost, named := old.members, false
		for _, o := range after {
			lacking := missing(old.members, o.members)
			isNew := !slices.ContainsFunc(before, func(b object) bool { return b.name == o.name })
			if o.name == old.name && len(lacking) <= len(lost) || isNew && len(lacking) == 0 {
				lost, named = lacking, true
			}
		}
		if !named {
			changes = append(changes, fmt.Sprintf("JSON: %s: no type has its members %s", old.name, strings.Join(lost, ", ")))
			continue
		}
		for _, member := range lost {
			changes = append(changes, fmt.Sprintf("JSON: %s: member %s removed", old.name, member))
		}
	}
	return changes, nil
}

// objects returns the structs with json tags, except in tests, tools and generated code.
func objects(root fs.FS) (all []object, err error) {
	err = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != "." && (d.Name()[0] == '.' || slices.Contains([]string{"testdata", "node_modules", "tools", "graven-data"}, d.Name())):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".gen.go"):
			return nil
		}
		text, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			all = append(all, objectsIn(path.Dir(name), file)...)
		}
		return err
	})
	return all, err
}

func objectsIn(dir string, file *ast.File) (all []object) {
	var name string // of the type or function that began last
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			name = n.Name.Name
		case *ast.TypeSpec:
			name = n.Name.Name
		case *ast.StructType:
			if members := membersOf(n); len(members) > 0 {
				all = append(all, object{dir + "." + name, members})
			}
		case *ast.CompositeLit:
			if keys := keysOf(n); len(keys) > 0 && strings.HasPrefix(dir, "cmd") {
				all = append(all, object{dir + "." + name, keys})
			}
		}
		return true
	})
	return all
}

func membersOf(s *ast.StructType) []string {
	var tagged, embedded []string
	for _, field := range s.Fields.List {
		var tag string
		if field.Tag != nil {
			tag, _ = strconv.Unquote(field.Tag.Value) // the parser has checked the literal
		}
		switch member, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ","); {
		case member == "-":
		case member != "":
			tagged = append(tagged, strconv.Quote(member))
		case len(field.Names) == 0:
			embedded = append(embedded, types.ExprString(field.Type))
		}
	}
	if len(tagged) == 0 {
		return nil
	}
	return append(tagged, embedded...)
}

// keysOf returns the constant keys of a map[string]any.
func keysOf(literal *ast.CompositeLit) (keys []string) {
	if literal.Type == nil || types.ExprString(literal.Type) != "map[string]any" {
		return nil
	}
	for _, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			if key, ok := pair.Key.(*ast.BasicLit); ok {
				keys = append(keys, key.Value)
			}
		}
	}
	return keys
}
