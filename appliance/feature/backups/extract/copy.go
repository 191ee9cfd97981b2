package extract

import (
	"context"
	"errors"
	"path"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/backups/browse"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// fetchCopier copies a tree, and continues past what the backup has lost.
type fetchCopier struct {
	cfg      *FetcherConfig
	from, to *space.FS
	source   browse.OwnedSpace // the space that from shows
	record   circlestate.Space // of source
	copies   *errgroup.Group
	update   func(func(*FetchState))
}

func (c fetchCopier) isFromOwnFiles() bool { return c.source.Key == "" }

// withholds reports whether the user must not get an entry of the backup.
func (c fetchCopier) withholds(ctx context.Context, src space.Info) bool {
	e := catalog.Entry{Node: src.NodeID, IsDir: src.IsDir, Author: src.Author, DeadProps: src.Props}
	return !c.isFromOwnFiles() && c.cfg.IsWithheld(ctx, c.record, e)
}

// createFolders creates the folder top for a backup, and in it the counterpart of the backup's folder
// srcDir. It returns the path of that counterpart.
func (c fetchCopier) createFolders(ctx context.Context, top, srcDir string) (string, error) {
	top, err := c.to.EnsureFolder(ctx, top)
	if err != nil {
		return "", err
	}
	if err := c.keepFromPartners(ctx, top); err != nil {
		return "", err
	}
	dir, err := c.to.EnsureFolder(ctx, space.SanitizePath(path.Join(top, c.source.Title, srcDir)))
	if err != nil || !c.isFromOwnFiles() {
		return dir, err
	}
	chain, err := audience.ReadFolderChain(ctx, c.from, c.to.Account(), srcDir)
	if err != nil || !chain.IsLeftOut() {
		return dir, err
	}
	return dir, c.leaveOutOfPhotos(ctx, dir)
}

// keepFromPartners leaves a top-level folder out of Photos if a partner would get its photos. A backup
// has photos that the user has since deleted or hidden, and those of other people.
func (c fetchCopier) keepFromPartners(ctx context.Context, top string) error {
	info, err := c.to.Stat(ctx, top)
	if err != nil {
		return err
	}
	grants, err := c.cfg.Spaces.Audience().LoadFor(ctx, c.to, info)
	if err != nil || !grants.ReadersOfNewFiles(top, c.to.Account()).Has(audience.Partner) {
		return err
	}
	return c.leaveOutOfPhotos(ctx, top)
}

// leaveOutOfPhotos does nothing while the circle has a box that would ignore it.
func (c fetchCopier) leaveOutOfPhotos(ctx context.Context, dir string) error {
	if c.cfg.FormatLevel() < audience.NotInPhotosMinFormatLevel {
		return nil
	}
	_, err := c.to.SetProps(ctx, dir, map[string][]byte{audience.NotInPhotosProp: []byte("1")}, space.WriteOptions{})
	return err
}

func (c fetchCopier) copy(ctx context.Context, src space.Info, dst string) error {
	if !src.IsDir {
		c.copies.Go(func() error { return c.copyFile(ctx, src, dst) })
		return ctx.Err()
	}
	dst, err := c.to.EnsureFolder(ctx, dst)
	if err == nil && audience.NewPhotoFolder(src).IsLeftOut() {
		err = c.leaveOutOfPhotos(ctx, dst)
	}
	if err != nil {
		return err
	}
	list, err := c.from.List(ctx, src.Path)
	for _, e := range list {
		if err == nil {
			err = c.copy(ctx, e, space.Join(dst, e.Name))
		}
	}
	return err
}

func (c fetchCopier) copyFile(ctx context.Context, src space.Info, dst string) error {
	if c.withholds(ctx, src) {
		return ctx.Err()
	}
	err := c.copyUnderFreeName(ctx, src.Path, dst)
	switch {
	case err == nil:
		c.update(func(s *FetchState) { s.Files++ })
	case format.IsLost(err):
		c.addMissing(src.Path)
	default:
		return err
	}
	return nil
}

// copyUnderFreeName copies a file to dst, or to a numbered name if something else is there. It reads
// nothing if an earlier fetch has made the copy.
func (c fetchCopier) copyUnderFreeName(ctx context.Context, src, dst string) error {
	dir, name := space.Split(dst)
	for n := 1; ; n++ {
		at := space.Join(dir, space.NumberedName(name, n))
		_, err := c.to.CopyFrom(ctx, c.from, src, at, space.CopyOptions{})
		if errors.Is(err, space.ErrNameCollision) {
			continue
		}
		if !errors.Is(err, space.ErrExists) {
			return err
		}
		if isSame, err := c.hasSameContent(ctx, src, at); isSame || err != nil {
			return err
		}
	}
}

func (c fetchCopier) hasSameContent(ctx context.Context, src, dst string) (bool, error) {
	want, err := c.from.Fingerprint(ctx, src)
	if err != nil {
		return false, err
	}
	got, err := c.to.Fingerprint(ctx, dst)
	if errors.Is(err, space.ErrIsDirectory) {
		return false, nil
	}
	return got == want, err
}

func (c fetchCopier) addMissing(src string) {
	c.update(func(s *FetchState) {
		s.MissingCount++
		if len(s.Missing) < maxFetchMissing {
			s.Missing = append(s.Missing, src)
		}
	})
}
