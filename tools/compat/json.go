package main

import (
	"cmp"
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
	key     string   // identifies the object across releases
	members []string // quoted; without quotes, an embedded type that has no object
}

// newObject gives the objects of a program the same key in all its internal packages, exported or
// not. A type that moves among them is thus still compared with itself.
func newObject(dir, name string, members []string) object {
	o := object{name: dir + "." + name, members: members}
	o.key = o.name
	if strings.HasPrefix(dir, "cmd") {
		program, _, _ := strings.Cut(dir, "/internal/")
		o.key = program + "." + strings.ToLower(name)
	}
	return o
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
			isNew := !slices.ContainsFunc(before, func(b object) bool { return b.key == o.key })
			if o.key == old.key && len(lacking) <= len(lost) || isNew && len(lacking) == 0 {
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
	aliases := map[string]string{}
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
			addAliases(aliases, path.Dir(name), file)
		}
		return err
	})
	return flatten(all, aliases), err
}

// flatten replaces each embedded type by its members, as the encoder does. An embedded type may
// therefore be renamed or moved.
func flatten(all []object, aliases map[string]string) []object {
	byType := map[string][]string{}
	for _, o := range slices.Backward(all) { // a type comes before the structs in its fields
		byType[path.Base(o.name)] = o.members
	}
	var expand func(members, within []string) []string
	expand = func(members, within []string) (flat []string) {
		for _, m := range members {
			m = cmp.Or(aliases[m], m)
			if inner := byType[m]; inner != nil && !slices.Contains(within, m) {
				flat = append(flat, expand(inner, append(within, m))...)
			} else {
				flat = append(flat, m)
			}
		}
		return flat
	}
	for i := range all {
		all[i].members = expand(all[i].members, nil)
	}
	return all
}

// typeName returns a type that a file in the folder names, as PACKAGE.TYPE.
func typeName(dir string, expr ast.Expr) string {
	name := strings.TrimPrefix(types.ExprString(expr), "*")
	if strings.Contains(name, ".") {
		return name
	}
	return path.Base(dir) + "." + name
}

func addAliases(aliases map[string]string, dir string, file *ast.File) {
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok && spec.Assign.IsValid() {
			aliases[typeName(dir, spec.Name)] = typeName(dir, spec.Type)
		}
		return true
	})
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
			if members := membersOf(dir, n); len(members) > 0 {
				all = append(all, newObject(dir, name, members))
			}
		case *ast.CompositeLit:
			if keys := keysOf(n); len(keys) > 0 && strings.HasPrefix(dir, "cmd") {
				all = append(all, newObject(dir, name, keys))
			}
		}
		return true
	})
	return all
}

func membersOf(dir string, s *ast.StructType) []string {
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
			embedded = append(embedded, typeName(dir, field.Type))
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
