package draft

import (
	"context"
	"io"
	"path"
	"slices"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
)

// UnlinkedPolicy says what [Publisher.PublishSource] does with the files that [site.FindUnlinked]
// finds. The zero value publishes them, except those that the published version keeps private.
type UnlinkedPolicy string

// The policies other than the default.
const (
	UnlinkedPrivate UnlinkedPolicy = "private" // keep them private
	UnlinkedPublic  UnlinkedPolicy = "public"  // also publish the files that were kept private before
	UnlinkedAsk     UnlinkedPolicy = "ask"     // fail with an [UnlinkedError] if one of them is new
)

// UnlinkedError lists the unlinked files about which the editor has to decide.
type UnlinkedError struct{ Names []string }

// Error implements error.
func (*UnlinkedError) Error() string { return "publish site: unlinked files would become public" }

// KeepUnlinkedPrivate moves the unlinked files of the published version to [site.KeptPrivateDir],
// also in the draft. versionToken is the State.VersionToken of the version that the editor was shown.
func (d Publisher) KeepUnlinkedPrivate(ctx context.Context, versionToken string) error {
	ctx = site.WithPublishing(ctx)
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return err
	}
	if versionToken != versionTokenOf(public.rootInfo) {
		return newCodedError(space.ErrPrecondition, "site-changed")
	}
	next, err := d.readTree(ctx, site.DraftDir)
	if err != nil {
		return err
	}
	names, err := d.findUnlinked(ctx, public)
	if err == nil {
		err = d.keepPrivate(ctx, next, names) // first, because the button disappears after the second step
	}
	if err != nil {
		return err
	}
	return d.keepPrivate(ctx, public, names)
}

// applyUnlinkedPolicy prepares a staged folder for publishing.
func (d Publisher) applyUnlinkedPolicy(ctx context.Context, staged folderTree, policy UnlinkedPolicy) error {
	if policy == UnlinkedPublic {
		return nil
	}
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil {
		return err
	}
	wasKept := func(name string) bool {
		return site.NeedsUnderscoreProp(name) && public.fileVersion(path.Join(site.KeptPrivateDir, name)) != ""
	}
	private := slices.DeleteFunc(staged.sortedNames(), func(name string) bool { return !wasKept(name) })
	if policy != "" {
		names, err := d.findUnlinked(ctx, staged)
		if names = slices.DeleteFunc(names, wasKept); err != nil {
			return err
		}
		if policy == UnlinkedPrivate {
			private = append(private, names...)
		} else if slices.ContainsFunc(names, func(name string) bool { return public.fileVersion(name) == "" }) {
			return &UnlinkedError{names}
		}
	}
	return d.keepPrivate(ctx, staged, private)
}

func (d Publisher) findUnlinked(ctx context.Context, t folderTree) ([]string, error) {
	if !t.servesUnderscore() {
		return nil, nil
	}
	return site.FindUnlinked(t.sortedNames(), func(name string, limit int64) ([]byte, error) {
		file, err := d.fs.Open(ctx, t.fullPath(name))
		if err != nil {
			return nil, err
		}
		defer file.Close()
		return io.ReadAll(io.LimitReader(file, limit))
	})
}

// keepPrivate moves those of the named files that a folder has to its [site.KeptPrivateDir].
func (d Publisher) keepPrivate(ctx context.Context, t folderTree, names []string) error {
	var moves folderPlan
	for _, name := range names {
		if t.fileVersion(name) != "" {
			moves.files = append(moves.files, plannedFile{name: path.Join(site.KeptPrivateDir, name), writeTo: func(ctx context.Context, to string) error {
				_, err := d.fs.Move(ctx, t.fullPath(name), to, space.MoveOptions{Overwrite: true})
				return err
			}})
		}
	}
	return d.writePlan(ctx, t.path, moves)
}
