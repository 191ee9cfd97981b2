package album

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

const (
	// moveGracePeriod is how long a client may take to move a file by uploading and deleting it.
	moveGracePeriod = 5 * time.Minute
	// lostSearchInterval limits how often a user's files are searched for an original that the circle
	// has lost. It may return as a new file, from a backup or a phone.
	lostSearchInterval = time.Minute
	// albumReadTimeout limits how long an unreachable album delays the others.
	albumReadTimeout = 5 * time.Second
)

// albumIndex lists the files of one user in one album that have an original or may have one.
type albumIndex struct {
	fs           *space.FS      // the whole album; nil before it is first read
	digest       catalog.Digest // of the album when it was read; zero before that
	copies       map[catalog.NodeID]*indexedCopy
	isIrrelevant bool // the album has no file of this user, not even in its trash
	hasOwnPhotos bool // see isOwnPhoto
	// hasTrashedFolder is set if the trash has a folder, with which anybody's copies can return unchecked.
	hasTrashedFolder bool
	// couldGetPhotos is set if the album could still get photos of the user when it was last read.
	couldGetPhotos bool
	// lastRoot is the digest of the local replica, which is valid until rootChanged is closed. It is zero
	// if the box has no replica, and is therefore not told of changes.
	lastRoot    catalog.Digest
	rootChanged <-chan struct{}
}

// indexedCopy remembers the last comparison of a copy with its original, so that most passes need
// not repeat it.
type indexedCopy struct {
	state       uint32 // a checksum of the copy's original and visibility
	node        []byte // the original; nil if the copy must be compared again
	srcState    uint32 // a checksum of the original when the copy was last up to date
	isUnmatched bool   // the file has no known original, and none with its content was found
	// folder holds the original. The copy was up to date when the folder had folderDigest.
	folder       string
	name         string // of the original; empty if it is missing
	folderDigest catalog.Digest
	searchedAt   time.Time // when the lost original was last searched for; zero unless it is lost
}

// followPass is one comparison of a user's copies with their originals.
type followPass struct {
	*ownerFollower
	onlyHides bool

	folders        map[string]*originalsFolder // each is read before the originals in its folder
	ownFiles       map[int64][]string          // the paths of the user's files by size; read on demand
	searchedDigest catalog.Digest              // of the user's root folder before ownFiles was read
	trash          *trashIndex                 // read on demand
	albumChanges   []<-chan struct{}
	needsLaterPass bool // a later pass must look for a new or lost original, or into a skipped album
	needsPoll      bool // copies can return to an album of whose changes this box is not told
}

// followedAlbum is an album during a pass.
type followedAlbum struct {
	circlestate.Space
	fs *space.FS
}

// followsPastDeletions reports whether a copy is hidden even if its original was deleted before the
// copy began to follow it. That would take files from the members of a shared folder during an
// update.
func (a followedAlbum) followsPastDeletions() bool { return !a.IsSharedFolder || a.IsForLink() }

// followsDeletionOf reports whether the deletion of an original hides its copy. Copies stay in a
// shared folder into which users put them, and a single document that was sent as a copy stays too.
func (a followedAlbum) followsDeletionOf(original catalog.NodeID) bool {
	if a.followsPastDeletions() || a.Selection == nil {
		return a.followsPastDeletions()
	}
	onlyOriginal := []space.Info{{NodeID: original}}
	return a.Selection.SourceFilesDigest != SelectionDigest(onlyOriginal)
}

// copyUpdate is a change to the properties of a copy.
type copyUpdate struct {
	path  string
	props map[string][]byte
}

func (p *followPass) followAlbum(ctx context.Context, sp circlestate.Space, index *albumIndex) error {
	if index.fs == nil {
		index.fs = space.New(p.Albums.fullViewConfig(sp, p.owner))
	}
	a := followedAlbum{sp, index.fs}
	changed := a.fs.Changed()
	p.albumChanges = append(p.albumChanges, changed)
	// A closed channel is replaced. A partitioned replica also shows the unapplied end of its log, and
	// closes no channel when it begins to do so.
	if changed != index.rootChanged || index.lastRoot == (catalog.Digest{}) || p.Replica(sp.ID).Partitioned() {
		index.rootChanged = changed
		index.lastRoot = p.Albums.LocalRootDigest(sp.ID)
	}
	files, err := p.readCopies(ctx, a, index)
	if err != nil {
		return fmt.Errorf("read album: %w", err)
	}
	if index.hasTrashedFolder && index.lastRoot == (catalog.Digest{}) {
		p.needsPoll = true
	}
	if len(files) == 0 {
		return nil
	}
	var updates []copyUpdate
	for _, file := range files {
		props, err := p.compare(ctx, a, file, index.copies[file.NodeID])
		if err != nil {
			return fmt.Errorf("look up original: %w", err)
		}
		if len(props) > 0 {
			updates = append(updates, copyUpdate{file.Path, props})
		}
	}
	_, errs := space.WriteConcurrently(updates, func(u copyUpdate) (space.WriteResult, error) {
		return a.fs.SetProps(ctx, u.path, u.props, space.WriteOptions{})
	})
	return errors.Join(errs...)
}

// readCopies updates the index of an album, and returns the copies that may be out of date.
func (p *followPass) readCopies(ctx context.Context, a followedAlbum, index *albumIndex) (files []space.Info, _ error) {
	digest, err := rootDigest(ctx, a, index)
	if err != nil {
		return nil, err
	}
	isStale := (index.copies == nil && !index.isIrrelevant) || digest != index.digest
	for _, c := range index.copies {
		isStale = isStale || !p.isCurrent(ctx, c)
	}
	if !isStale {
		return nil, nil
	}
	copies := map[catalog.NodeID]*indexedCopy{}
	hasOwnPhotos := false
	err = walkFiles(ctx, a.fs, "/", func(file space.Info) {
		hasOwnPhotos = hasOwnPhotos || isOwnPhoto(a.Space, file, p.owner)
		if !p.mayHaveOriginal(a, file) {
			return
		}
		c, state := index.copies[file.NodeID], crc32.ChecksumIEEE(slices.Concat(file.Props[space.OriginalProp], visibility.StoredValue(file.Props)))
		if c == nil || c.state != state {
			c = &indexedCopy{state: state}
		}
		if copies[file.NodeID] = c; !p.isCurrent(ctx, c) {
			files = append(files, file)
		}
	})
	if err != nil {
		return nil, err
	}
	hasTrashedFile, hasTrashedFolder, err := p.inspectTrash(ctx, a)
	if err != nil {
		return nil, err
	}
	index.digest = digest
	index.copies = copies
	index.isIrrelevant = len(copies) == 0 && !hasOwnPhotos && !hasTrashedFile && !hasTrashedFolder
	index.hasTrashedFolder = hasTrashedFolder
	index.hasOwnPhotos = hasOwnPhotos
	select {
	case <-index.rootChanged:
		// The walk may have seen a pending write. If that is rejected, the album has its old digest again.
		index.digest = catalog.Digest{}
		index.isIrrelevant = false
	default:
	}
	return files, nil
}

// inspectTrash reports whether files of the owner can return from an album's trash, singly or with a
// folder. The trash does not say whose files a folder holds. The search ends at the first folder.
func (p *followPass) inspectTrash(ctx context.Context, a followedAlbum) (hasOwnFile, hasFolder bool, _ error) {
	store := p.Albums.fullViewConfig(a.Space, p.owner).Store
	folders, err := filterTrash(ctx, store.ListTrash, "", 1, func(row catalog.TrashEntry) bool {
		if isReactionsPath(row.Path) {
			return false
		}
		hasOwnFile = hasOwnFile || row.Entry.Author == p.owner
		return row.Entry.IsDir
	})
	return hasOwnFile, len(folders) > 0, err
}

// rootDigest returns the current digest of an album.
func rootDigest(ctx context.Context, a followedAlbum, index *albumIndex) (catalog.Digest, error) {
	if index.lastRoot != (catalog.Digest{}) {
		return index.lastRoot, nil
	}
	ctx, cancel := context.WithTimeout(ctx, albumReadTimeout)
	defer cancel()
	root, err := a.fs.Stat(ctx, "/")
	return root.DirDigest, err
}

func (p *followPass) mayHaveOriginal(a followedAlbum, file space.Info) bool {
	if o, ok := originalOf(file); ok || file.Author != p.owner {
		return (file.Author == p.owner || o.Owner != "") && o.Space == p.ownSpace.ID
	}
	return file.Props[space.OriginalProp] == nil && file.Props[space.GuestTagProp] == nil && file.Size > 0 &&
		(a.IsForLink() || photometa.IsPhotoOrVideo(file.Name))
}

// isCurrent reports whether nothing that concerns a copy has changed since it was last compared.
func (p *followPass) isCurrent(ctx context.Context, c *indexedCopy) bool {
	if c.isUnmatched || c.node == nil {
		return c.isUnmatched
	}
	folder := p.folder(ctx, c.folder)
	digest, isLost := folder.info.DirDigest, !c.searchedAt.IsZero()
	isSameState := digest != (catalog.Digest{}) && digest == c.folderDigest
	if isSameState && (isLost || !folder.hasUndoneChanges) {
		return true
	}
	if isLost {
		isSearchDue := p.Now().Sub(c.searchedAt).Abs() >= lostSearchInterval
		p.needsLaterPass = p.needsLaterPass || !isSearchDue
		return !isSearchDue
	}
	if c.name != "" && p.isUnchangedSince(ctx, folder, c.name, c.folderDigest) {
		c.folderDigest = digest
		return true
	}
	src, err := p.own.Locate(ctx, c.node)
	if ignoreNotFound(err) != nil || sourceState(src) != c.srcState {
		return false
	}
	c.folderDigest = digest
	return true
}

// sourceState returns a checksum of the path and the followed state of an original. src is zero for
// a missing original.
func sourceState(src space.Info) uint32 {
	return crc32.ChecksumIEEE(append(newOriginal(0, src).encode(), src.Path...))
}

// compare returns the changes that bring a copy up to date. If there are none, it records that in c.
func (p *followPass) compare(ctx context.Context, a followedAlbum, file space.Info, c *indexedCopy) (map[string][]byte, error) {
	o, ok := originalOf(file)
	if !ok {
		return p.matchOriginal(ctx, a, file, c)
	}
	version, _ := catalog.ParseWriteID(o.Version)
	didExist := p.Replica(o.Space).HasApplied(version) // first, because the write may be just arriving
	located, err := p.own.Locate(ctx, o.node())
	src, isLive := located, err == nil && !located.IsDir && !isInForeignTrash(located.Path) // findDeleted may have named a folder
	mayBeMoving := !isLive && (o.DeletedAt == 0 || located.IsDir || p.Now().Sub(time.UnixMilli(o.DeletedAt)) < moveGracePeriod)
	if err = ignoreNotFound(err); err == nil && mayBeMoving {
		src, isLive, err = p.findIdentical(ctx, a, file, time.Time{})
	}
	var props map[string][]byte
	switch {
	case err != nil:
		return nil, err
	case isLive:
		props = p.changesFrom(p.applyPendingEdits(ctx, src, file, o), a, file, o)
	case didExist && !visibility.IsOriginalDeleted(file.Props) && (o.DeletedAt == 0 || a.followsPastDeletions()):
		o.DeletedAt = p.Now().UnixMilli()
		if props = (map[string][]byte{space.OriginalProp: o.encode()}); a.followsDeletionOf(catalog.NodeID(o.node())) {
			props[photometa.VisibilityProp] = []byte(visibility.OriginalDeleted)
		}
	}
	*c = indexedCopy{state: c.state}
	if len(props) == 0 && (!mayBeMoving || located.IsDir || !didExist && p.Now().Sub(file.CreatedAt) > moveGracePeriod) {
		c.node, c.srcState = o.node(), sourceState(located)
		c.folder, c.name = space.Split(cmp.Or(located.Path, "/")) // a missing original can return anywhere
		if mayBeMoving && !located.IsDir {
			c.searchedAt = p.Now()
			c.folderDigest = p.searchedDigest
		}
	}
	if p.onlyHides && visibility.SectionOf(props) != visibility.Hidden {
		return nil, nil
	}
	return props, nil
}

// changesFrom returns the changes that the live original src asks of its copy file, which holds o.
func (p *followPass) changesFrom(src space.Info, a followedAlbum, file space.Info, o original) map[string][]byte {
	props, next := map[string][]byte{}, newOriginal(p.ownSpace.ID, src)
	next.addedPhoto = o.addedPhoto
	if next.Node == o.Node {
		next.Version = o.Version
	}
	if a.PermissionOf(p.owner) < circlestate.PermissionAdd { // a former member may only withdraw a photo
		next.PropSums = o.PropSums
	}
	for i, name := range followedProps {
		if next.PropSums[i] != o.PropSums[i] {
			props[name] = src.Props[name]
		}
	}
	if next.IsHidden || o.IsHidden || visibility.IsOriginalDeleted(file.Props) {
		var value []byte
		// A file that takes the place of a hidden original is not the user's decision to show the photo.
		if next.IsHidden || o.IsHidden && next.Node != o.Node {
			value = photometa.Hidden.Value()
		}
		if !bytes.Equal(value, visibility.StoredValue(file.Props)) {
			props[photometa.VisibilityProp] = value
		}
	}
	if next != o {
		props[space.OriginalProp] = next.encode()
	}
	return props
}

// matchOriginal looks for the original of a file that was copied below [FollowMinFormatLevel], or
// was uploaded a second time. It leaves a new file alone for a while, because a client may be moving
// it into the album.
func (p *followPass) matchOriginal(ctx context.Context, a followedAlbum, file space.Info, c *indexedCopy) (map[string][]byte, error) {
	if p.onlyHides {
		return nil, nil
	}
	if file.CreatedAt.After(p.startedAt) && p.Now().Sub(file.CreatedAt) < moveGracePeriod {
		p.needsLaterPass = true
		return nil, nil
	}
	src, ok, err := p.findIdentical(ctx, a, file, file.CreatedAt)
	if !ok && err == nil && a.followsPastDeletions() {
		src, ok, err = p.findDeleted(ctx, a, file)
	}
	if !ok {
		c.isUnmatched = err == nil
		return nil, err
	}
	return map[string][]byte{space.OriginalProp: newOriginal(p.ownSpace.ID, src).encode()}, nil
}

// findIdentical returns a live file of the user that has the same content as a file in an album.
// It ignores deleted photos that a phone has uploaded again, and files that were created after
// existedAt, unless that is zero.
func (p *followPass) findIdentical(ctx context.Context, a followedAlbum, file space.Info, existedAt time.Time) (space.Info, bool, error) {
	if p.ownFiles == nil {
		p.searchedDigest = p.folderDigest(ctx, "/")
		bySize := map[int64][]string{}
		if err := walkFiles(ctx, p.own, "/", func(info space.Info) { bySize[info.Size] = append(bySize[info.Size], info.Path) }); err != nil {
			return space.Info{}, false, err
		}
		p.ownFiles = bySize
	}
	if len(p.ownFiles[file.Size]) == 0 {
		return space.Info{}, false, nil
	}
	want, err := a.fs.Fingerprint(ctx, file.Path)
	if err != nil {
		return space.Info{}, false, err
	}
	for _, path := range p.ownFiles[file.Size] {
		content, info, err := p.own.StatWithFingerprint(ctx, path)
		if err != nil { // also if the file was just moved, so that the pass is repeated
			return space.Info{}, false, err
		}
		if content == want && !info.IsReuploaded() && !isInForeignTrash(path) && (existedAt.IsZero() || !info.CreatedAt.After(existedAt)) {
			return info, true, nil
		}
	}
	return space.Info{}, false, nil
}

// walkFiles calls fn for every file below dir, except for hearts and comments.
func walkFiles(ctx context.Context, fs *space.FS, dir string, fn func(space.Info)) error {
	list, err := fs.List(ctx, dir)
	for i := 0; i < len(list) && err == nil; i++ {
		if info := list[i]; !info.IsDir {
			fn(info)
		} else if !isReactionsPath(info.Path) {
			err = walkFiles(ctx, fs, info.Path, fn)
		}
	}
	return err
}
