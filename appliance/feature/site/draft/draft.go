// Package draft changes what a site shows in one step: it lays a draft, publishes it, and takes that back.
//
// A folder is laid where nobody sees it, and gets the name site.DraftDir or site.PublicDir by one move when
// it is whole. All refusals have words in space.ExplainErrorIn.
package draft

import (
	"context"
	"errors"
	"strings"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Publisher is the coming and going of one site's pages, for one maker.
type Publisher struct{ fs *space.FS }

// NewPublisher returns that of a maker's view.
func NewPublisher(fs *space.FS) Publisher { return Publisher{fs} }

// State is how a site stands.
type State struct {
	// FileCount and Bytes are what visitors get. Front says that a front page is among them.
	FileCount    int
	Bytes        int64
	HasIndexPage bool
	// PublishedAt is when the last publishing or Undo was, and By who did it; zero when there was none.
	PublishedAt time.Time
	PublishedBy ident.AccountID
	// LastChangeWasUndo says that it was an Undo: the next Undo puts back what that took away.
	LastChangeWasUndo bool
	// CanUndo says that the site as it was before is kept. WasEmpty says that it had no files.
	CanUndo, PreviousWasEmpty bool
	// VersionToken names what is published, for Undo.
	VersionToken string
	// HasDraft says that there is a draft, Differs that it is not the same as what is published.
	HasDraft, DraftDiffers bool
	// Origin is the folder that the site was made of, nil when it was not.
	Origin *Origin
	// ConflictCopies are whole sites or drafts that came in the same moment as another, or from a house that
	// was cut off. Resume makes one the draft.
	ConflictCopies []space.Info
}

// Result tells what a change did.
type Result struct {
	// Unchanged says that visitors get this already, and nothing was changed.
	Unchanged bool
	// Copies is the number of houses that have it.
	Copies int
	// FileCount and Bytes are what the site or the draft has now. Front says that a front page is among them.
	FileCount    int
	Bytes        int64
	HasIndexPage bool
	// BecameDraft says that what was taken back is the draft.
	BecameDraft bool
	// RestoredRecords is how many came back from an export.
	RestoredRecords int
	// SkippedHidden are hidden files and folders, such as ".git", and Unveiled the photos and films that were left
	// out because the place where they were taken could not be taken out of them.
	SkippedHidden, SkippedUnredactable []string
	// Merged are files that were changed in site.PublicDir after the draft was begun, and stay so. Replaced are
	// those that the draft had changed too: it has won, and Undo brings the others back.
	Merged, Overwritten []string
}

// State returns how the site stands.
func (d Publisher) State(ctx context.Context) (State, error) {
	ctx = site.WithWorkAccess(ctx)
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return State{}, err
	}
	last := readPublishRecord(public.root)
	s := State{FileCount: len(public.files), Bytes: public.totalBytes(), HasIndexPage: public.hasIndexPage(), PublishedAt: last.publishedAt(), PublishedBy: last.By,
		LastChangeWasUndo: last.IsUndo, PreviousWasEmpty: last.WasEmpty, VersionToken: versionTokenOf(public.root), Origin: readOrigin(public.root)}
	if s.CanUndo, err = d.canRestore(ctx, last.PreviousNode); err != nil {
		return s, err
	}
	if s.ConflictCopies, err = d.listConflictCopies(ctx); err != nil {
		return s, err
	}
	next, err := d.readTree(ctx, site.DraftDir)
	if s.HasDraft = next.exists(); err != nil || !s.HasDraft {
		return s, err
	}
	b, err := d.loadMergeBase(ctx, next, public)
	if err != nil {
		return s, err
	}
	same, err := d.treesEqual(ctx, next, public, b)
	s.DraftDiffers = !same
	return s, err
}

// BeginDraft makes a draft of what is published, unless there is a draft.
func (d Publisher) BeginDraft(ctx context.Context) error {
	ctx = site.WithWorkAccess(ctx)
	if _, err := d.fs.Stat(ctx, site.DraftDir); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return err
	}
	return d.withStagedFolder(ctx, d.planCopy(public), func(staged folderTree) error {
		if err := d.saveMergeBase(ctx, staged, public, true); err != nil {
			return err
		}
		_, err := d.fs.Move(ctx, staged.path, site.DraftDir, space.MoveOptions{})
		return ignoreError(err, space.ErrExists) // another maker began in the same moment: that draft is everybody's
	})
}

// DiscardDraft removes the draft, if there is one. It is among the removed for 30 days, and comes back as one of State.ConflictCopies.
func (d Publisher) DiscardDraft(ctx context.Context) error {
	err := d.renameAndRemove(ctx, site.DraftDir, site.DraftDir+" (discarded)")
	if errors.Is(err, space.ErrPrecondition) {
		return newCodedError(err, "site-changed")
	}
	return ignoreError(err, space.ErrNotFound)
}

// RestoreAsDraft makes the draft of what has a name in State.ConflictCopies. A draft that is there is removed.
func (d Publisher) RestoreAsDraft(ctx context.Context, name string) error {
	if !isConflictCopyName(name) || space.CheckName(name) != nil {
		return space.ErrNotFound
	}
	_, err := d.forceMove(ctx, "/"+name, site.DraftDir)
	return err
}

func (d Publisher) listConflictCopies(ctx context.Context) (copies []space.Info, err error) {
	top, err := d.fs.List(ctx, "/")
	for _, info := range top {
		if info.IsDir && isConflictCopyName(info.Name) {
			copies = append(copies, info)
		}
	}
	return copies, err
}

func isConflictCopyName(name string) bool {
	return strings.HasPrefix("/"+name, site.PublicDir+" (") || strings.HasPrefix("/"+name, site.DraftDir+" (")
}

// ignoreError returns nil for an error that says that there is nothing to do.
func ignoreError(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}

func newCodedError(kind error, code string, args ...any) error {
	return &space.CodedError{Cause: kind, Code: code, MessageArgs: args}
}
