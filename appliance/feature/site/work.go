package site

import (
	"context"
	"strings"
)

// What publishing keeps in the space of a site. People see none of it.
const (
	// Work begins the paths of folders that are being laid, and of notes on drafts.
	Work = "/.work-"
	// ReplacedProp marks a Public in whose place another was published: Undo brings it back, not the trash.
	ReplacedProp = "redhen:replaced"
)

func isWork(p string) bool { return strings.HasPrefix(p, Work) }

type (
	workingKey    struct{}
	publishingKey struct{}
)

// Working returns a context in which a maker's view shows what publishing keeps, and writes there.
// Its caller sees to the limits of what it lays.
func Working(ctx context.Context) context.Context { return context.WithValue(ctx, workingKey{}, true) }

// Publishing is Working, and nothing is written while the house is cut off: the others would get
// the files and the step that shows them in any order.
func Publishing(ctx context.Context) context.Context {
	return context.WithValue(Working(ctx), publishingKey{}, true)
}

func working(ctx context.Context) bool    { return ctx.Value(workingKey{}) != nil }
func publishing(ctx context.Context) bool { return ctx.Value(publishingKey{}) != nil }
