package draft

import (
	"context"
	"crypto/rand"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

const (
	// maxStagingAge is the age at which a staging folder counts as abandoned. It is longer than the
	// upload of an entire site takes over a slow uplink.
	maxStagingAge = 12 * time.Hour
	// stagingCleanupTimeout is how long a failed operation tries to delete its staging folder. A folder
	// that remains is deleted by a later operation once it is older than maxStagingAge.
	stagingCleanupTimeout = 3 * time.Second
)

// ReplaceDraft creates the draft from a source. An existing draft is deleted, but only after the
// new one is complete.
func (d Publisher) ReplaceDraft(ctx context.Context, src Source) (Result, error) {
	ctx = site.WithStagingAccess(ctx)
	return d.withSource(ctx, src, func(b *sourceContents, r *Result) error { return d.stageDraft(ctx, b.pages, r) })
}

// PublishSource replaces all published files with the files of src. The data that visitors have
// stored in the site and an existing draft are kept.
func (d Publisher) PublishSource(ctx context.Context, src Source) (Result, error) {
	ctx = site.WithPublishing(ctx)
	return d.withSource(ctx, src, func(b *sourceContents, r *Result) error {
		if len(b.draft.files) == 0 || !d.lacksDraft(ctx) {
			return d.publishPlan(ctx, b.pages, src.Unlinked, r)
		}
		// The draft is staged first, so that nothing is published if one of its files is damaged.
		return d.withStagedFolder(ctx, b.draft, func(staged folderTree) error {
			if err := d.publishPlan(ctx, b.pages, src.Unlinked, r); err != nil || !d.lacksDraft(ctx) {
				return err
			}
			public, err := d.readTree(ctx, site.PublicDir)
			if err != nil {
				return err
			}
			return d.replaceDraftWithStaged(ctx, staged, public, &Result{})
		})
	})
}

// lacksDraft reports whether the site is known to have no draft.
func (d Publisher) lacksDraft(ctx context.Context) bool {
	_, err := d.fs.Stat(ctx, site.DraftDir)
	return errors.Is(err, space.ErrNotFound)
}

// publishPlan replaces all published files with those of p.
func (d Publisher) publishPlan(ctx context.Context, p folderPlan, unlinked UnlinkedPolicy, r *Result) error {
	err := d.withStagedFolder(ctx, p, func(staged folderTree) error {
		if err := d.applyUnlinkedPolicy(ctx, staged, unlinked); err != nil {
			return err
		}
		return d.publishFolder(ctx, publishOp{folder: staged}, r)
	})
	if err == nil && r.Unchanged && len(p.props()) > 0 {
		err = d.setProps(ctx, site.PublicDir, p.props())
	}
	return err
}

// withSource reads src, restores the visitor records in it (data that visitors stored in an
// exported site), and then calls use. The records are written first so that they exist when the
// pages that display them are published.
func (d Publisher) withSource(ctx context.Context, src Source, use func(*sourceContents, *Result) error) (r Result, err error) {
	ctx, cancel := context.WithCancel(ctx) // cancelling closes the files that the source has open
	defer cancel()
	b, err := src.read(ctx, d.fs)
	if err != nil {
		return r, err
	}
	if b.pages.serveUnderscore, err = d.mayServeUnderscore(ctx, b); err != nil {
		return r, err
	}
	b.draft.serveUnderscore = b.pages.serveUnderscore
	r.SkippedHidden, r.RestoredVisitorRecordCount = b.skippedHidden, len(filesUnder(b.visitorRecords.files, site.DataDir[1:]))
	if err = d.writePlan(ctx, "/", b.visitorRecords); err == nil {
		err = use(b, &r)
	}
	r.SkippedUnredactable = b.skippedUnredactable.sorted()
	return r, err
}

func (d Publisher) stageDraft(ctx context.Context, p folderPlan, r *Result) error {
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return err
	}
	return d.withStagedFolder(ctx, p, func(staged folderTree) error { return d.replaceDraftWithStaged(ctx, staged, public, r) })
}

// replaceDraftWithStaged makes a staged folder the draft, with public as the base for later merges.
func (d Publisher) replaceDraftWithStaged(ctx context.Context, staged, public folderTree, r *Result) error {
	if err := d.saveMergeBase(ctx, staged, public, false); err != nil {
		return err
	}
	staged.fillResult(r)
	a, err := d.forceMove(ctx, staged.path, site.DraftDir)
	r.HousesWithCopyCount = a.DurableCopyCount
	return err
}

// folderPlan describes the contents that a folder should get.
type folderPlan struct {
	files            []plannedFile
	dirs             []string // may omit the directories that contain files
	sourceFolderJSON []byte   // the value of sourceFolderProp
	serveUnderscore  bool     // the folder gets [site.ServeUnderscoreProp]
}

// props returns the properties that the folder should get.
func (p folderPlan) props() map[string][]byte {
	props := map[string][]byte{}
	if p.sourceFolderJSON != nil {
		props[sourceFolderProp] = p.sourceFolderJSON
	}
	if p.serveUnderscore {
		props[site.ServeUnderscoreProp] = []byte{'1'}
	}
	return props
}

// plannedFile is a file in a folderPlan.
type plannedFile struct {
	name string // slash-separated path relative to the folder
	size int64
	// writeTo writes the file to the given path.
	writeTo func(ctx context.Context, to string) error
}

// planCopy plans a copy of one of the site's folders. The copy shares the file contents, so no
// bytes are copied.
func (d Publisher) planCopy(t folderTree) folderPlan {
	p := folderPlan{dirs: t.dirs, sourceFolderJSON: t.rootInfo.Props[sourceFolderProp], serveUnderscore: t.servesUnderscore()}
	for _, name := range t.sortedNames() {
		p.files = append(p.files, plannedFile{name: name, writeTo: func(ctx context.Context, to string) error {
			d.waitWhilePaused()
			_, err := d.fs.Copy(ctx, t.fullPath(name), to, space.CopyOptions{})
			return ignoreError(err, space.ErrNotFound) // the file was deleted in the meantime
		}})
	}
	return p
}

func newStagingPath() string { return site.StagingPathPrefix + strings.ToLower(rand.Text()) }

// withStagedFolder writes the files of p to a hidden staging folder and calls use once the folder
// is complete. It deletes the folder afterwards unless use has made it the draft or the published
// folder.
func (d Publisher) withStagedFolder(ctx context.Context, p folderPlan, use func(folderTree) error) error {
	at := newStagingPath()
	created, err := d.fs.Mkdir(ctx, at, space.WriteOptions{})
	if err != nil {
		return err
	}
	defer d.cleanUpFolder(ctx, created.Info.NodeID, site.PublicDir, site.DraftDir)
	var all errgroup.Group
	all.Go(func() error { return d.writePlan(ctx, at, p) })
	all.Go(func() error { d.deleteStaleStagingFiles(ctx); return nil })
	if len(p.props()) > 0 {
		all.Go(func() error { return d.setProps(ctx, at, p.props()) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	staged, err := d.readTree(ctx, at)
	if err != nil {
		return err
	}
	if staged.rootInfo.NodeID != created.Info.NodeID { // the folder was deleted as stale and recreated by later writes, so it is incomplete
		return newCodedError(space.ErrPrecondition, "site-changed")
	}
	return use(staged)
}

func (d Publisher) writePlan(ctx context.Context, top string, p folderPlan) error {
	dirs := p.dirs
	for _, f := range p.files {
		dirs = append(dirs, path.Dir(f.name))
	}
	if err := d.createFolders(ctx, top, dirs); err != nil {
		return err
	}
	return forEachConcurrently(ctx, p.files, func(ctx context.Context, f plannedFile) error { return f.writeTo(ctx, path.Join(top, f.name)) })
}

// cleanUpFolder deletes a folder that this package created, unless the folder has been moved to one
// of the paths in unless. It works even if the editor's request was cancelled or the house is
// partitioned.
func (d Publisher) cleanUpFolder(ctx context.Context, node catalog.NodeID, unless ...string) {
	ctx, cancel := context.WithTimeout(site.WithStagingAccess(context.WithoutCancel(ctx)), stagingCleanupTimeout)
	defer cancel()
	if at, err := d.fs.Locate(ctx, node[:]); err == nil && !slices.Contains(unless, at.Path) {
		_ = d.renameAndRemove(ctx, at.Path, newStagingPath()) // on failure, deleteStaleStagingFiles deletes it later
	}
}

// renameAndRemove renames the folder at p to tempPath and then deletes it. A delete applies to the
// folder wherever it has been moved, so deleting it directly could remove [site.PublicDir] if the
// folder is published concurrently. Renaming it first is safe, because of two concurrent moves only
// the first takes effect.
func (d Publisher) renameAndRemove(ctx context.Context, p, tempPath string) error {
	a, err := d.fs.Move(ctx, p, tempPath, space.MoveOptions{Overwrite: true})
	if err == nil {
		_, err = d.fs.Remove(ctx, a.Info.Path, space.WriteOptions{})
	}
	return err
}

// deleteStaleStagingFiles deletes the staging folders that interrupted operations left behind, and the merge
// base files of drafts that do not exist any more. It spares anything younger than maxStagingAge.
func (d Publisher) deleteStaleStagingFiles(ctx context.Context) {
	top, _ := d.fs.List(ctx, "/") // the error is ignored, because a later call deletes any leftovers that this one misses
	inUse := map[string]bool{}
	for _, info := range top {
		inUse[mergeBasePath(info)] = !strings.HasPrefix(info.Path, site.StagingPathPrefix)
	}
	_ = forEachConcurrently(ctx, top, func(ctx context.Context, info space.Info) error {
		if strings.HasPrefix(info.Path, site.StagingPathPrefix) && !inUse[info.Path] && time.Since(info.CreatedAt) > maxStagingAge {
			d.cleanUpFolder(ctx, info.NodeID, site.PublicDir, site.DraftDir)
		}
		return nil
	})
}

// putStaged creates the file at the path to from content that [space.FS.Stage] has stored.
func putStaged(ctx context.Context, fs *space.FS, to string, c manifest.Content, modified time.Time) error {
	opt := space.PutOptions{RejectNameCollision: true}
	if space.IsValidFileTime(modified) {
		opt.ModTime = modified
	}
	if !strings.HasPrefix(to, site.StagingPathPrefix) { // a file restored from an export must not overwrite the site's newer file
		opt.IfNoneMatch = []string{"*"}
		opt.LastWriterWins = c.Size <= manifest.MaxInlineSize && space.IsWithin(to, site.DataDir) && !space.IsWithin(to, site.DataDir+"/files")
	}
	_, err := fs.PutStaged(ctx, to, c, opt)
	return ignoreError(err, space.ErrPrecondition)
}
