//go:build !race

package appliance_test

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// ViewCircleState also fails if the state is corrupt or closed. The accessors of package circlestate
// define what a caller gets then.
func TestViewCircleState_ErrorIsNeverDiscarded(t *testing.T) {
	forEachGoFile(t, func(_, path string, f *ast.File) {
		if strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, "/circlestate/viewer.go") {
			return
		}
		for n := range ast.Preorder(f) {
			call, ok := discardedExpr(n).(*ast.CallExpr)
			if ok && strings.HasSuffix(types.ExprString(call.Fun), ".ViewCircleState") {
				t.Errorf("%s discards the error of ViewCircleState; use an accessor of circlestate.Viewer", path)
			}
		}
	})
}

// discardedExpr returns the expression whose value the statement n discards, or nil.
func discardedExpr(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.ExprStmt:
		return n.X
	case *ast.AssignStmt:
		if len(n.Lhs) == 1 && types.ExprString(n.Lhs[0]) == "_" {
			return n.Rhs[0]
		}
	}
	return nil
}
