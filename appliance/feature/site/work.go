package site

import (
	"context"
	"strings"
)

// Internal data that the publishing process stores in the space of a site. Users see none of it.
const (
	// WorkPrefix is the path prefix of staging folders and of the state files of drafts.
	WorkPrefix = "/.work-"
	// ReplacedProp marks a former PublicDir that was replaced by a newly published folder. Such a
	// folder is restored by [draft.Publisher.Undo] and not through the trash.
	ReplacedProp = "redhen:replaced"
)

func isWorkPath(p string) bool { return strings.HasPrefix(p, WorkPrefix) }

type (
	workAccessKey struct{}
	publishingKey struct{}
)

// WithWorkAccess returns a context in which an editor's view shows the internal files of the
// publishing process and allows writes to them. The caller is responsible for keeping the files
// that it stages within the site limits.
func WithWorkAccess(ctx context.Context) context.Context {
	return context.WithValue(ctx, workAccessKey{}, true)
}

// WithPublishing is like [WithWorkAccess] but also rejects all writes while the house is
// partitioned. Otherwise the other houses could receive the files and the move that publishes them
// in any order.
func WithPublishing(ctx context.Context) context.Context {
	return context.WithValue(WithWorkAccess(ctx), publishingKey{}, true)
}

func hasWorkAccess(ctx context.Context) bool { return ctx.Value(workAccessKey{}) != nil }
func isPublishing(ctx context.Context) bool  { return ctx.Value(publishingKey{}) != nil }
