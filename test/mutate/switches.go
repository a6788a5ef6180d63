package mutate

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
)

// ruleVariable names, in a program's environment, the rule that it lacks. The product itself has no such variable.
const ruleVariable = "GRAVEN_WITHOUT_RULE"

// switches are the files, by path, whose functions begin with a branch to each weakened body.
type switches map[string]*source

// source is a parsed file.
type source struct {
	text, pkg string
	funcs     []*ast.FuncDecl // those with a body
	branches  map[int]string  // by index in funcs
}

func parse(text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, pkg: file.Name.Name, branches: map[int]string{}}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			s.funcs = append(s.funcs, f)
		}
	}
	return s, nil
}

// of returns a node's text. Positions count from 1.
func (s *source) of(n ast.Node) string { return s.text[n.Pos()-1 : n.End()-1] }

// with returns the text with other bodies.
func (s *source) with(body func(i int) string) string {
	var out strings.Builder
	at := 0
	for i, f := range s.funcs {
		out.WriteString(s.text[at:f.Body.Pos()-1] + body(i))
		at = int(f.Body.End() - 1)
	}
	return out.String() + s.text[at:]
}

// branch returns a statement that runs the body of f in place of the function that it is put in. The body gets parameters and results of its own, so that
// := and labels mean in it what they did.
func (s *source) branch(rule string, f *ast.FuncDecl) string {
	var params, args []string
	for _, p := range f.Type.Params.List {
		for _, name := range p.Names {
			if name.Name == "_" {
				continue
			}
			params, args = append(params, name.Name+" "+s.of(p.Type)), append(args, name.Name)
			if _, variadic := p.Type.(*ast.Ellipsis); variadic {
				args[len(args)-1] += "..."
			}
		}
	}
	results, use := "", "%s; return"
	if f.Type.Results != nil {
		results, use = s.of(f.Type.Results), "return %s"
	}
	call := fmt.Sprintf("func(%s) %s %s(%s)", strings.Join(params, ", "), results, s.of(f.Body), strings.Join(args, ", "))
	return fmt.Sprintf("if withoutRule == %q { %s };", rule, fmt.Sprintf(use, call))
}

// add takes the weakened files of a rule. It takes none, and returns false, if more has changed than bodies of functions.
func (all switches) add(rule string, weakened map[string]string) (bool, error) {
	weak, none := map[string]*source{}, func(int) string { return "" }
	for path, text := range weakened {
		b, err := os.ReadFile(path)
		if err == nil && all[path] == nil {
			all[path], err = parse(string(b))
		}
		if err == nil {
			weak[path], err = parse(text)
		}
		if err != nil || weak[path].with(none) != all[path].with(none) {
			return false, err
		}
	}
	for path, w := range weak {
		s := all[path]
		for i, f := range w.funcs {
			if w.of(f.Body) != s.of(s.funcs[i].Body) {
				s.branches[i] += w.branch(rule, f)
			}
		}
	}
	return true, nil
}

// sources returns the files with their branches, and one more for each of their packages.
func (all switches) sources() map[string]string {
	out := map[string]string{}
	for path, s := range all {
		out[path] = s.with(func(i int) string { return "{" + s.branches[i] + s.of(s.funcs[i].Body)[1:] })
		out[filepath.Join(filepath.Dir(path), "without_rule.go")] = fmt.Sprintf("package %s\nimport \"os\"\nvar withoutRule = os.Getenv(%q)\n", s.pkg, ruleVariable)
	}
	return out
}
