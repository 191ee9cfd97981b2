package site

import (
	"context"
	"strings"
)

// Internal data that the publishing process stores in the space of a site. Users see none of it.
const (
	// StagingPathPrefix is the path prefix of staging folders and of the state files of drafts.
	StagingPathPrefix = "/.work-"
	// ReplacedPublicDirProp marks a former PublicDir that was replaced by a newly published folder. Such a
	// folder is restored by [draft.Publisher.UndoPublish] and not through the trash.
	ReplacedPublicDirProp = "redhen:replaced"
)

func isStagingPath(p string) bool { return strings.HasPrefix(p, StagingPathPrefix) }

type (
	stagingAccessKey struct{}
	publishingKey    struct{}
)

// WithStagingAccess returns a context in which an editor's view shows the internal files of the
// publishing process and allows writes to them. The caller is responsible for keeping the files
// that it stages within the site limits.
func WithStagingAccess(ctx context.Context) context.Context {
	return context.WithValue(ctx, stagingAccessKey{}, true)
}

// WithPublishing is like [WithStagingAccess] but also rejects all writes while this house is cut
// off from the others. Otherwise the other houses could later receive the staged files and the
// folder rename that publishes them in any order, and so serve an incomplete site.
func WithPublishing(ctx context.Context) context.Context {
	return context.WithValue(WithStagingAccess(ctx), publishingKey{}, true)
}

func hasStagingAccess(ctx context.Context) bool { return ctx.Value(stagingAccessKey{}) != nil }
func isPublishing(ctx context.Context) bool     { return ctx.Value(publishingKey{}) != nil }
