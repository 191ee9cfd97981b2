package timeline

import (
	"context"
	"errors"
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
)

// FavouriteProp is the star of the programs of Nextcloud and ownCloud, as package dav
// stores it: a language, a new line, the value.
const FavouriteProp = "{http://owncloud.org/ns}favorite"

// Tree is what the names of a space say about its photos. It does not change.
type Tree struct {
	top     *folder
	changed <-chan struct{} // closed when the space may no longer be so
}

// folder is shared by all trees in which nothing below it has changed.
type folder struct {
	path    string
	digest  catalog.Digest
	files   []file    // photos and films, by name
	folders []*folder // by path
}

// file is kept small: there is one for each photo.
type file struct {
	name    string
	key     thumbstore.Key
	size    int64
	date    int64 // in seconds since 1970
	partner int32 // the photo in the folder of which it may be the film or the raw file; -1: none
	kind    photometa.Kind
	dated   Source // Said, Named or Changed
	starred bool
}

// Read returns the tree of a space. Of an earlier one, which may be nil, it keeps the folders
// whose digests are the same; it returns that one when nothing has changed.
func Read(ctx context.Context, fs *space.FS, earlier *Tree) (*Tree, error) {
	changed := fs.Changed()
	info, err := fs.Stat(ctx, "/")
	if err != nil {
		return nil, err
	}
	var old *folder
	if earlier != nil {
		if old = earlier.top; old.digest == info.Digest && (old.sure() || earlier.changed == changed) {
			return earlier, nil
		}
	}
	top, err := readFolder(ctx, fs, info, old)
	if err != nil {
		return nil, err
	}
	return &Tree{top, changed}, nil
}

// Sure reports whether the space has digests. Without, only what this box sees changes a tree.
func (t *Tree) Sure() bool { return t.top.sure() }

func (f *folder) sure() bool { return f.digest != catalog.Digest{} }

func readFolder(ctx context.Context, fs *space.FS, dir space.Info, old *folder) (*folder, error) {
	if old != nil && old.sure() && old.digest == dir.Digest {
		return old, nil
	}
	f := &folder{path: dir.Path, digest: dir.Digest}
	below, err := f.list(ctx, fs)
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrNotDirectory) {
		return &folder{path: dir.Path}, nil // it went just now
	} else if err != nil {
		return nil, err
	}
	for _, info := range below {
		sub, err := readFolder(ctx, fs, info, old.sub(info.Path))
		if err != nil {
			return nil, err
		}
		f.folders = append(f.folders, sub)
	}
	slices.SortFunc(f.folders, func(a, b *folder) int { return strings.Compare(a.path, b.path) })
	return f, nil
}

// list reads the files of a folder, and returns the folders in it that may have photos.
func (f *folder) list(ctx context.Context, fs *space.FS) (below []space.Info, _ error) {
	all, err := fs.List(ctx, f.path)
	for _, info := range all {
		if k := photometa.KindOf(info.Name); info.Dir && !passedOver(info) {
			below = append(below, info)
		} else if !info.Dir && k != photometa.None && info.Size > 0 {
			f.files = append(f.files, fileOf(info, k))
		}
	}
	f.files = slices.Clone(f.files) // without room to grow
	slices.SortFunc(f.files, func(a, b file) int { return strings.Compare(a.name, b.name) })
	f.pair()
	return below, err
}

// passedOver reports whether a folder has no photos of people: it is hidden, or a program's own.
func passedOver(dir space.Info) bool {
	name := strings.ToLower(dir.Name)
	return strings.HasPrefix(name, ".") || filetype.Leftover(name) || dir.Path == "/Calendars" || dir.Path == "/Contacts" ||
		strings.HasSuffix(name, ".lrdata") || strings.HasPrefix(name, "appdata_") ||
		slices.Contains([]string{"#recycle", "#snapshot", "@recycle", "@__thumb", "node_modules", "ipod photo cache"}, name) ||
		strings.HasSuffix(strings.ToLower(dir.Path), ".photoslibrary/resources")
}

func fileOf(info space.Info, k photometa.Kind) file {
	_, star, _ := strings.Cut(string(info.Props[FavouriteProp]), "\n")
	star = strings.TrimSpace(star)
	f := file{
		name: info.Name, key: thumbstore.KeyOf(info.Version), size: info.Size, partner: -1, kind: k,
		date: info.ModTime.Unix(), dated: Changed, starred: star == "1" || star == "true",
	}
	if t, ok := photometa.Parse(info.Props[photometa.Prop]); ok {
		f.date, f.dated = t.Unix(), Said
	} else if t, ok := photometa.OfName(info.Name); ok {
		f.date, f.dated = t.Unix(), Named
	} else if info.ModTime.IsZero() {
		f.date = info.Created.Unix()
	}
	return f
}

// maxLive is the size of the largest film that belongs to a photo.
const maxLive = 32 << 20

// pair finds the films and raw files that are named as a photo is: IMG_1.MOV and
// IMG_1_HEIC.MOV as IMG_1.HEIC, IMG_1.DNG as IMG_1.JPG.
func (f *folder) pair() {
	if !slices.ContainsFunc(f.files, func(x file) bool { return x.kind != photometa.Still }) {
		return
	}
	stills := map[string]int32{}
	for i, x := range slices.Backward(f.files) {
		if x.kind == photometa.Still {
			stills[stem(x.name)] = int32(i)
			stills[strings.ToLower(strings.ReplaceAll(x.name, ".", "_"))] = int32(i)
		}
	}
	for i, x := range f.files {
		if still, ok := stills[stem(x.name)]; ok && (x.kind == photometa.Raw || x.kind == photometa.Film && x.size <= maxLive) {
			f.files[i].partner = still
		}
	}
}

// stem is a name without its ending, and without what a Pixel puts before that: ".RAW-01.COVER".
func stem(name string) string {
	name, _, _ = strings.Cut(strings.ToLower(strings.TrimSuffix(name, path.Ext(name))), ".raw-0")
	return name
}

// sub returns a folder in f, which may be nil, or nil.
func (f *folder) sub(path string) *folder {
	if f == nil {
		return nil
	}
	if i, ok := slices.BinarySearchFunc(f.folders, path, func(x *folder, p string) int { return strings.Compare(x.path, p) }); ok {
		return f.folders[i]
	}
	return nil
}

// all goes through a folder and those below it.
func (f *folder) all(yield func(*folder) bool) bool {
	return yield(f) && !slices.ContainsFunc(f.folders, func(sub *folder) bool { return !sub.all(yield) })
}

// folders goes through those that have photos.
func (t *Tree) folders() iter.Seq[*folder] {
	return func(yield func(*folder) bool) {
		t.top.all(func(f *folder) bool { return len(f.files) == 0 || yield(f) })
	}
}

// File is a photo or film, whether it is shown or not.
type File struct {
	Path string
	Key  thumbstore.Key
}

func (f *folder) file(i int32) File { return File{space.Join(f.path, f.files[i].name), f.files[i].key} }

// Keys returns those of all files, sorted.
func (t *Tree) Keys() (keys []thumbstore.Key) {
	for f := range t.folders() {
		for _, x := range f.files {
			keys = append(keys, x.key)
		}
	}
	slices.Sort(keys)
	return keys
}

func wall(seconds int64, zone *time.Location) int64 {
	return photometa.Wall(time.Unix(seconds, 0).In(zone)).Unix()
}
