package site

import (
	"context"
	"strings"
)

// What publishing keeps in the space of a site. People see none of it.
const (
	// WorkPrefix begins the paths of folders that are being laid, and of notes on drafts.
	WorkPrefix = "/.work-"
	// ReplacedProp marks a Public in whose place another was published: Undo brings it back, not the trash.
	ReplacedProp = "redhen:replaced"
)

func isWorkPath(p string) bool { return strings.HasPrefix(p, WorkPrefix) }

type (
	workAccessKey struct{}
	publishingKey struct{}
)

// WithWorkAccess returns a context in which a maker's view shows what publishing keeps, and writes there.
// Its caller sees to the limits of what it lays.
func WithWorkAccess(ctx context.Context) context.Context {
	return context.WithValue(ctx, workAccessKey{}, true)
}

// WithPublishing is Working, and nothing is written while the house is cut off: the others would get
// the files and the step that shows them in any order.
func WithPublishing(ctx context.Context) context.Context {
	return context.WithValue(WithWorkAccess(ctx), publishingKey{}, true)
}

func hasWorkAccess(ctx context.Context) bool { return ctx.Value(workAccessKey{}) != nil }
func isPublishing(ctx context.Context) bool  { return ctx.Value(publishingKey{}) != nil }
