package draft

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
)

// A partial draft lets the first save in a large site return before the published files have been
// copied. It contains only the saved file, and its merge base lists no other. Every release
// therefore takes the missing files for later additions to the published site, and merges them in
// when it publishes the draft.
//
// The finished copy is moved into the draft. Copying there directly would be unsafe, because a
// write recreates a folder that has been deleted concurrently, whereas a move fails.

const (
	// partialMarker is the name that marks the merge base of a partial draft. No file has it.
	partialMarker = ""
	// maxPartialBaseBytes spares reading the merge base of a complete draft. It fits a name of
	// maxPartialNameBytes, however JSON escapes it.
	maxPartialBaseBytes, maxPartialNameBytes = 4 << 10, 512
	// nextPageTime is how long the copy leaves the processor to the page that follows a save.
	nextPageTime = 250 * time.Millisecond
)

// SaveInPartialDraft saves a file in a new partial draft, if the site has no draft and its copy is
// still being made. name is relative to the site's root, and etag is that of the published file, or
// empty if there is none. If saved is false, the caller must begin the draft as usual.
func (p *Preparer) SaveInPartialDraft(ctx context.Context, d Publisher, name, etag string, content []byte) (result space.WriteResult, saved bool) {
	p.Prepare(ctx, d)
	c := p.findCopy(ctx, d)
	if c == nil || len(name) > maxPartialNameBytes || !c.isUnfinished(ctx) || !c.public.canStore(name, etag, int64(len(content))) {
		return result, false
	}
	select {
	case c.publisher.pause <- struct{}{}: // the copy would delay each of the following writes
	case <-ctx.Done():
		return result, false
	}
	ctx = site.WithStagingAccess(ctx)
	plan := d.planCopy(folderTree{rootInfo: c.public.rootInfo})
	plan.files = []plannedFile{{name: name, writeTo: func(ctx context.Context, to string) error {
		var both errgroup.Group
		both.Go(func() error {
			folder, err := d.fs.Stat(ctx, strings.TrimSuffix(to, "/"+name))
			if err != nil {
				return err
			}
			return d.writeMergeBase(ctx, folder, mergeBase{partialMarker: {}, name: {c.public.fileVersion(name)}})
		})
		_, err := d.fs.Put(ctx, to, bytes.NewReader(content), space.PutOptions{})
		return errors.Join(err, both.Wait())
	}}}
	err := d.withStagedFolder(ctx, plan, func(staged folderTree) (err error) {
		result, err = d.fs.Move(ctx, staged.path, site.DraftDir, space.MoveOptions{})
		return err
	})
	time.AfterFunc(nextPageTime, func() { <-c.publisher.pause })
	c.requestInstall()
	return result, err == nil && !result.IsConflictCopy
}

// isUnfinished reports whether the site is large enough to be copied, and the copy is not ready.
func (c *preparedCopy) isUnfinished(ctx context.Context) bool {
	select {
	case <-c.started:
		return !c.isReady.Load()
	case <-c.done:
	case <-ctx.Done():
	}
	return false
}

// canStore reports whether the file name has the given ETag in t, and new content of the given size
// would neither exceed the limits of a site nor collide with another name.
func (t folderTree) canStore(name, etag string, size int64) bool {
	files := len(t.files)
	if dir := path.Dir(name); etag == "" {
		collides := func(other string) bool { return strings.EqualFold(other, name) }
		if files++; dir != "." && !slices.Contains(t.dirs, dir) || slices.ContainsFunc(append(t.sortedNames(), t.dirs...), collides) {
			return false
		}
	}
	return t.fileVersion(name) == strings.Trim(etag, `"`) && site.CheckLimits(files, t.totalBytes()+size-t.files[name].Size) == nil
}

// CompleteDraft waits until a partial draft has all files. It does nothing for any other draft.
func (p *Preparer) CompleteDraft(ctx context.Context, d Publisher) error {
	if _, base := d.readPartialDraft(ctx); base == nil {
		return nil
	}
	p.Prepare(ctx, d)
	return p.BeginDraft(ctx, d)
}

// readPartialDraft returns the draft and its merge base. The base is nil unless the draft is partial.
func (d Publisher) readPartialDraft(ctx context.Context) (draft space.Info, base mergeBase) {
	ctx = site.WithStagingAccess(ctx)
	draft, err := d.fs.Stat(ctx, site.DraftDir)
	if err != nil {
		return draft, nil
	}
	if file, err := d.fs.Stat(ctx, mergeBasePath(draft)); err == nil && file.Size <= maxPartialBaseBytes {
		base, _ = d.loadMergeBase(ctx, folderTree{rootInfo: draft}, folderTree{}) // the caller's own reads report errors
	}
	if _, isPartial := base[partialMarker]; !isPartial {
		return draft, nil
	}
	return draft, base
}

// fillPartialDraft moves the files that a partial draft lacks from staged, a copy of public. It
// adds them to the merge base afterwards, because a missing file in the base counts as deleted.
func (d Publisher) fillPartialDraft(ctx context.Context, draft space.Info, base mergeBase, staged, public folderTree) error {
	if err := d.moveMissing(ctx, draft, staged.path, site.DraftDir); err != nil {
		return err
	}
	left, errLeft := d.readTree(ctx, staged.path)
	next, errNext := d.readTree(ctx, site.DraftDir)
	if err := errors.Join(errLeft, errNext); err != nil || next.rootInfo.NodeID != draft.NodeID || !left.exists() {
		return err
	}
	delete(base, partialMarker)
	for name := range staged.files {
		if _, isSaved := base[name]; isSaved {
			continue
		}
		if left.fileVersion(name) == "" {
			base[name] = publishedAndDraftVersions{public.fileVersion(name), staged.fileVersion(name)}
		} else if same, _ := d.haveSameContent(ctx, left, next, name); same { // another box was faster; after an error, publishing compares again
			base[name] = publishedAndDraftVersions{public.fileVersion(name), next.fileVersion(name)}
		}
	}
	return d.writeMergeBase(ctx, draft, base)
}

// moveMissing moves the entries that the folder to lacks from the folder from, and merges the
// subfolders that both have. It stops if the site gets another draft.
func (d Publisher) moveMissing(ctx context.Context, draft space.Info, from, to string) error {
	list, err := d.fs.List(ctx, from)
	if err != nil {
		return err
	}
	return forEachConcurrently(ctx, list, func(ctx context.Context, entry space.Info) error {
		if current, err := d.fs.Stat(ctx, site.DraftDir); err != nil || current.NodeID != draft.NodeID {
			return newCodedError(space.ErrPrecondition, "site-changed")
		}
		target := path.Join(to, entry.Name)
		a, err := d.fs.Move(ctx, entry.Path, target, space.MoveOptions{})
		if err == nil && a.IsConflictCopy {
			if _, err = d.fs.Move(ctx, a.Info.Path, entry.Path, space.MoveOptions{}); err == nil {
				err = space.ErrExists
			}
		}
		if !errors.Is(err, space.ErrExists) && !errors.Is(err, space.ErrNameCollision) {
			return err
		}
		if existing, err := d.fs.Stat(ctx, target); err != nil || !existing.IsDir || !entry.IsDir {
			return ignoreError(err, space.ErrNotFound)
		}
		return d.moveMissing(ctx, draft, entry.Path, target)
	})
}

// WrapSiteServer returns a server that completes a partial draft before next shows it to an editor.
func (p *Preparer) WrapSiteServer(sites site.Sites, next site.Server) site.Server {
	return previewServer{p, sites, next}
}

type previewServer struct {
	preparer *Preparer
	sites    site.Sites
	next     site.Server
}

func (s previewServer) ServeSite(w http.ResponseWriter, r *http.Request, v site.Visit) {
	if v.IsDraft {
		if fs, err := s.sites.EditorView(v.UserID, v.Site.Name); err == nil {
			_ = s.preparer.CompleteDraft(r.Context(), NewPublisher(fs)) // after an error, the preview shows the files that the draft has
		}
	}
	s.next.ServeSite(w, r, v)
}
