package timeline

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"unique"

	"redhen/appliance/files/audience"
	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// FavouriteProp is the WebDAV property with which Nextcloud and ownCloud clients mark a favourite.
// Package dav stores it as an xml:lang language tag, a newline, and the value.
const FavouriteProp = "{http://owncloud.org/ns}favorite"

// Tree is an immutable snapshot of the photo and video files in a space, built from directory
// listings alone.
type Tree struct {
	root         *folderNode
	spaceChanged <-chan struct{} // closed when the space may have changed since the snapshot
	placeCache   *placeCache     // shared with earlier trees
	owner        ident.AccountID // empty unless the tree is that of a whole personal space
	sourceIDs    []string        // the words of SourcesProp
}

// folderNode is a directory in a Tree. Successive trees share a node as long as nothing below it
// has changed.
type folderNode struct {
	path        string
	photoFolder audience.PhotoFolder
	digest      catalog.Digest
	cursor      space.Cursor
	files       fileList
	candidates  []candidate               // files that may belong together; see candidatesOnce
	subfolders  []*folderNode             // sorted by path
	textIndex   atomic.Pointer[textIndex] // a cache; nil until the first search

	isUnconfirmed      bool      // the files, or a subfolder's, may be those of another digest
	mayHaveOthersFiles bool      // false if the owner has added all files
	candidatesOnce     sync.Once // fills in candidates when a build first needs them
}

// mediaFile is a file in a Tree whose name is that of a photo, a video or an XMP sidecar. It is
// kept small because there is one for every photo.
type mediaFile struct {
	name                  string
	searchableDescription unique.Handle[fileDescription] // may be zero
	key                   thumbstore.Key
	size                  int64
	importedPosition      thumbstore.Position // applies if the content has no location
	dateUnix              int64               // with dateSource and isDateUTC, the result of listedDate
	dateSource            photometa.DateSource
	isDateUTC             bool
	kind                  filetype.Kind
	isAmbiguous           bool // the file is not shown until its content has been read
	isEdited              bool // the name is that of an edited copy
	visibility            photometa.Visibility
	starred               bool
	isFromGuest           bool // the file was uploaded through a link
	origin                audience.Origin
	rotation              photometa.Rotation
	addedUnix             uint32 // when the file was added to the space
}

// ReadTree returns the current tree of a space. earlier is the result of a previous call, or nil.
// Its folders are reused if their digests (hashes that change with anything below the folder) are
// unchanged. Of a changed folder, only the changed files are read if the space knows them. If nothing
// has changed, ReadTree returns earlier itself.
//
// owner is the owner of a whole personal space. For any other view it is empty, and the timeline
// then shows everybody's photos from all folders.
func ReadTree(ctx context.Context, fs *space.FS, owner ident.AccountID, earlier *Tree) (*Tree, error) {
	changed := fs.Changed()
	info, err := fs.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	var old *folderNode
	if earlier != nil && earlier.owner == owner {
		old = earlier.root
		if old.isCurrent(fs, info) {
			return earlier, nil
		}
		if !old.hasDigest() && old.digest == info.DirDigest && earlier.spaceChanged == changed {
			return earlier, nil
		}
	}
	top, err := readFolder(ctx, fs, owner, info, old)
	if err != nil {
		return nil, err
	}
	t := &Tree{root: top, spaceChanged: changed, placeCache: &placeCache{}, owner: owner, sourceIDs: sourceIDs(info)}
	if earlier != nil {
		t.placeCache = earlier.placeCache
	}
	return t, nil
}

// HasDigests reports whether the space provides directory digests, which are hashes that change
// with anything below a directory. Without them, [ReadTree] detects only the changes of which this
// box is notified.
func (t *Tree) HasDigests() bool { return t.root.hasDigest() }

func (f *folderNode) hasDigest() bool { return f.digest != catalog.Digest{} }

// isCurrent reports whether f is known to show the state dir of its folder. f may be nil.
func (f *folderNode) isCurrent(fs *space.FS, dir space.Info) bool {
	if f == nil || !f.hasDigest() || f.isUnconfirmed {
		return false
	}
	return f.digest == dir.DirDigest && !fs.HasUndoneChanges(dir)
}

func readFolder(ctx context.Context, fs *space.FS, owner ident.AccountID, dir space.Info, old *folderNode) (*folderNode, error) {
	if old.isCurrent(fs, dir) {
		return old, nil
	}
	f := &folderNode{path: dir.Path, photoFolder: audience.NewPhotoFolder(dir), digest: dir.DirDigest, cursor: fs.CursorAt(dir)}
	var err error
	subdirs, isFollowed := f.followChanges(ctx, fs, owner, dir, old)
	if !isFollowed {
		read := fs.BeginRead(dir)
		subdirs, err = f.loadFiles(ctx, fs, owner)
		f.isUnconfirmed = read.ConfirmedDigest(ctx) != f.digest
	}
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) {
		// The folder was deleted just now, by a write that may still be rejected.
		return &folderNode{path: dir.Path, photoFolder: f.photoFolder, isUnconfirmed: true}, nil
	} else if err != nil {
		return nil, err
	}
	for _, info := range subdirs {
		sub, err := readFolder(ctx, fs, owner, info, old.subfolder(info.Path))
		if err != nil {
			return nil, err
		}
		f.subfolders = append(f.subfolders, sub)
		f.isUnconfirmed = f.isUnconfirmed || sub.isUnconfirmed
	}
	slices.SortFunc(f.subfolders, func(a, b *folderNode) int { return strings.Compare(a.path, b.path) })
	return f, nil
}

// loadFiles fills in the files of f and returns the subfolders that may contain photos.
func (f *folderNode) loadFiles(ctx context.Context, fs *space.FS, owner ident.AccountID) (subdirs []space.Info, _ error) {
	var found folderEntries
	for info, err := range fs.Entries(ctx, f.path) {
		if err != nil {
			return nil, err
		}
		found.add(info, owner)
	}
	f.files.listed = slices.Clone(found.files) // drop the spare capacity
	slices.SortFunc(f.files.listed, func(a, b mediaFile) int { return strings.Compare(a.name, b.name) })
	packNames(f.files.listed)
	f.mayHaveOthersFiles = found.hasOthersFiles
	f.photoFolder.HasNoMediaFile = found.hasNoMediaFile
	return found.subdirs, nil
}

// folderEntries collects the entries of a folder that matter for a timeline.
type folderEntries struct {
	files                          []mediaFile
	subdirs                        []space.Info
	hasOthersFiles, hasNoMediaFile bool
}

func (e *folderEntries) add(info space.Info, owner ident.AccountID) {
	if k := KindByName(info.Name); info.IsDir && !isIgnoredFolder(info) {
		e.subdirs = append(e.subdirs, info)
	} else if !info.IsDir && k != filetype.NotMedia && info.Size > 0 && filetype.SkipFile(info.Path) == filetype.NotSkipped && !visibility.IsOriginalDeleted(info.Props) && !info.IsReuploaded() {
		x := newMediaFile(info, k, owner)
		e.files = append(e.files, x)
		e.hasOthersFiles = e.hasOthersFiles || x.isAddedByOther()
	} else if audience.IsNoMediaFile(info, owner) {
		e.hasNoMediaFile = true
	}
}

// packNames copies the file names into a single string. A name from a listing is part of the file's
// path and would keep the whole path in memory.
func packNames(files []mediaFile) {
	size := 0
	for i := range files {
		size += len(files[i].name)
	}
	var packed strings.Builder
	packed.Grow(size)
	for i := range files {
		start := packed.Len()
		packed.WriteString(files[i].name)
		files[i].name = packed.String()[start:]
	}
}

// isIgnoredFolder reports whether a folder cannot contain a user's photos because it is hidden or
// belongs to an application.
func isIgnoredFolder(dir space.Info) bool {
	return strings.HasPrefix(dir.Name, ".") || dir.Path == "/Calendars" || dir.Path == "/Contacts" ||
		filetype.SkipFolder(dir.Path) != filetype.NotSkipped
}

// KindByName returns the kind that a file has in a timeline, unless its content turns out to be
// something else. The only sidecars that a timeline uses are XMP files.
func KindByName(name string) filetype.Kind {
	switch kind := filetype.FormatOf(name).Kind; {
	case strings.HasPrefix(name, "."), kind == filetype.Sidecar && !strings.EqualFold(path.Ext(name), ".xmp"):
		return filetype.NotMedia
	case kind == filetype.NotMedia && isMotionVideoName(name):
		return filetype.VideoClip
	default:
		return kind
	}
}

func newMediaFile(info space.Info, k filetype.Kind, owner ident.AccountID) mediaFile {
	origin := audience.Own
	if owner != "" {
		// mutant: show a partner other people's photos
		origin = audience.OriginOf(info, owner)
	}
	date := listedDate(info)
	_, isEdited := photometa.OriginalStem(info.Name)
	_, star, _ := strings.Cut(string(info.Props[FavouriteProp]), "\n")
	star = strings.TrimSpace(star)
	return mediaFile{
		name: info.Name, key: thumbstore.KeyForVersion(info.VersionID), size: info.Size, kind: k, isEdited: isEdited, addedUnix: uint32(info.CreatedAt.Unix()),
		isAmbiguous: filetype.KindOf(info.Name) != k, visibility: visibility.SectionOf(info.Props),
		dateUnix: date.Unix, dateSource: date.Source, isDateUTC: date.IsUTC, starred: star == "1" || star == "true", isFromGuest: info.Props[space.GuestTagProp] != nil,
		searchableDescription: searchableDescription(info), rotation: photometa.ParseRotation(info.Props[photometa.RotationProp], info.Size),
		importedPosition: thumbstore.NewPosition(photometa.ParseISO6709(string(info.Props[photometa.LocationProp]))),
		origin:           origin,
	}
}

// subfolder returns the direct subfolder of f that has the given path, or nil if there is none. f
// may be nil.
func (f *folderNode) subfolder(path string) *folderNode {
	if f == nil {
		return nil
	}
	if i, ok := slices.BinarySearchFunc(f.subfolders, path, func(x *folderNode, p string) int { return strings.Compare(x.path, p) }); ok {
		return f.subfolders[i]
	}
	return nil
}

// walk calls yield for f and every folder below it, until yield returns false.
func (f *folderNode) walk(yield func(*folderNode) bool) bool {
	return yield(f) && !slices.ContainsFunc(f.subfolders, func(sub *folderNode) bool { return !sub.walk(yield) })
}

// photoFolders iterates over the folders that contain photos or videos.
func (t *Tree) photoFolders() iter.Seq[*folderNode] {
	return func(yield func(*folderNode) bool) {
		t.root.walk(func(f *folderNode) bool { return f.files.len() == 0 || yield(f) })
	}
}

// NewFilesWithoutMetadata returns the files that have no metadata and are new or have new content
// since the tree earlier. They are in reverse order of path, which tends to be newest first.
func (t *Tree) NewFilesWithoutMetadata(earlier *Tree, metadata MetadataSource) (files []File) {
	var visit func(f, old *folderNode)
	visit = func(f, old *folderNode) {
		if f == old {
			return
		}
		before, i := &cmp.Or(old, &folderNode{}).files, int32(0)
		for run := range f.files.sharedRuns(before) {
			for ; i < run.start; i++ {
				x := f.files.at(i)
				if j, ok := before.find(x.name); ok && before.at(j).key == x.key {
					continue
				}
				if _, known := metadata.Get(x.key); !known {
					files = append(files, f.fileAt(i))
				}
			}
			i += run.length
		}
		for _, sub := range f.subfolders {
			visit(sub, old.subfolder(sub.path))
		}
	}
	visit(t.root, earlier.root)
	slices.Reverse(files)
	return files
}

// File identifies a photo or video file, whether or not the timeline shows it as an item.
type File struct {
	Path string
	Key  thumbstore.Key
	// Rotation is the rotation that users have given the file.
	Rotation photometa.Rotation
}

func (f *folderNode) fileAt(i int32) File {
	x := f.files.at(i)
	return File{space.Join(f.path, x.name), x.key, x.rotation}
}

// VersionTag returns the [Photo.VersionTag] of the file.
func (f File) VersionTag() string {
	// The suffix changes when a release corrects images that browsers have cached.
	tag := f.Key.String() + "v2"
	if f.Rotation == 0 {
		return tag
	}
	return tag + "r" + strconv.Itoa(int(f.Rotation))
}

// Files iterates over all files in reverse order of path, which tends to be newest first.
func (t *Tree) Files() iter.Seq[File] {
	return func(yield func(File) bool) {
		for _, f := range slices.Backward(slices.Collect(t.photoFolders())) {
			for i := f.files.len() - 1; i >= 0; i-- {
				if !yield(f.fileAt(i)) {
					return
				}
			}
		}
	}
}

func (t *Tree) fileCount() (count int) {
	for f := range t.photoFolders() {
		count += int(f.files.len())
	}
	return count
}

// Keys returns the keys of all files in sorted order.
func (t *Tree) Keys() []thumbstore.Key {
	keys := make([]thumbstore.Key, 0, t.fileCount())
	for f := range t.photoFolders() {
		for _, x := range f.files.all() {
			keys = append(keys, x.key)
		}
	}
	slices.Sort(keys)
	return keys
}
