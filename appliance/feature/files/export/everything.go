package export

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// Source gives access to the data of a circle. On the zero Source, only [Source.Space] may be
// called, and it treats every space as plain files.
type Source struct {
	Spaces    *spaceprovider.Provider
	Albums    album.Albums
	Sites     site.Sites
	Buckets   bucket.Buckets
	Organizer *organizer.Organizer
	Programs  Programs
}

func (s Source) reactions() *album.ReactionStore {
	return album.NewReactionStore(s.Albums, time.Now)
}

// nameOf returns the display name of a user, or else the account ID.
func (s Source) nameOf(id ident.AccountID) string {
	users, _ := s.Organizer.Circle.Users()
	if i := slices.IndexFunc(users, func(u organizer.User) bool { return u.ID == id }); i >= 0 {
		return users[i].Name
	}
	return string(id)
}

// Space returns the tree of the named space, of which files is a view.
func (s Source) Space(files *space.FS, name string) Space {
	tree := Space{FS: files, source: s}
	if s.Spaces == nil {
		return tree
	}
	_, err := s.Sites.ByName(name)
	tree.isSite = err == nil
	if a, err := s.Albums.FindByName(files.Account(), name); err == nil {
		if tree.Album = &a; !a.IsSharedFolder && !a.IsLinkOnly {
			tree.AlbumTitle = a.Title
		}
	}
	return tree
}

// Bucket returns the tree of the current objects of a bucket. For a hosted service, they are in the
// folder "bucket", next to the folder "program".
func (s Source) Bucket(b bucket.Bucket) Tree {
	current := bucketTree{s.Buckets, b, catalog.ObjectPrefix}
	program, isHosted := s.Programs.tree(b.Name)
	if !isHosted {
		return current
	}
	return folder(func(context.Context) ([]part, error) {
		return []part{optionalPart("bucket", current), treePart("program", program)}, nil
	})
}

// Everything returns the tree of all data that a user owns or that others share with the user, with
// a text file that says what is left out. tr gives the names of the top-level folders, by which
// package exportlayout recognises them in an import.
func (s Source) Everything(tr *i18n.Translator, user ident.AccountID) Tree {
	p := person{s, tr, user}
	about := func(ctx context.Context) (io.ReadCloser, int64, error) {
		shares, err := p.describeShares(ctx)
		if err != nil {
			return nil, 0, err
		}
		return openBytes([]byte("\ufeff" + tr.Translate("export.about") + "\r\n\r\n" + tr.Translate("export.omitted") + "\r\n" + shares))
	}
	return folder(func(context.Context) ([]part, error) {
		return []part{
			{name: tr.Translate("export.about.file"), open: about},
			{name: tr.Translate("files.title"), tree: func() (Tree, error) {
				files, err := p.ownFiles()
				return Space{FS: files}, err
			}},
			optionalPart(tr.Translate("albums.title"), p.albums(false)),
			optionalPart(tr.Translate("export.folders"), p.albums(true)),
			optionalPart(tr.Translate("export.calendars"), p.collections(organizer.KindCalendar)),
			optionalPart(tr.Translate("contacts.title"), p.collections(organizer.KindAddressBook)),
			optionalPart(tr.Translate("sites.title"), folder(p.sites)),
			optionalPart(tr.Translate("bucket.title"), p.buckets(false)),
			optionalPart(tr.Translate("services.title"), p.buckets(true)),
		}, nil
	})
}

// person lists the data of one user.
type person struct {
	Source
	tr   *i18n.Translator
	user ident.AccountID
}

func (p person) ownFiles() (*space.FS, error) {
	return p.Spaces.PersonalSpace(p.user, p.user, true)
}

func (p person) spacePart(title, name string) part {
	return part{name: title, tree: func() (Tree, error) {
		files, err := p.Spaces.Space(context.Background(), p.user, name) // it only reads the circle state
		if err != nil {
			return nil, err
		}
		tree := p.Space(files, name)
		tree.OmitOthersHidden(p.user)
		return tree, nil
	}}
}

func (p person) albums(sharedFolders bool) folder {
	return func(context.Context) (parts []part, _ error) {
		list, err := p.Albums.ListWithLinkOnly(p.user)
		for _, a := range list {
			if a.IsSharedFolder == sharedFolders && a.Share == nil {
				parts = append(parts, p.spacePart(a.FolderName, a.SpaceName))
			}
		}
		return parts, err
	}
}

func (p person) sites(context.Context) (parts []part, _ error) {
	list, err := p.Sites.List()
	for _, s := range list {
		if s.HasEditor(p.user) && s.DeletedAt.IsZero() {
			parts = append(parts, p.spacePart(s.Title, s.Name))
		}
	}
	return parts, err
}

func (p person) buckets(ofServices bool) folder {
	return func(context.Context) (parts []part, _ error) {
		list, err := p.Buckets.List(p.user)
		for _, b := range list {
			if b.IsService == ofServices && b.DeletedAt.IsZero() {
				parts = append(parts, bucketParts(p.tr, p.Buckets, b)...)
				if program, isHosted := p.Programs.tree(b.Name); isHosted {
					parts = append(parts, treePart(p.tr.Translate("export.program", "name", b.Name), program))
				}
			}
		}
		return parts, err
	}
}

// collections returns the folder with one file for each calendar or address book.
func (p person) collections(kind organizer.CollectionKind) folder {
	return func(ctx context.Context) ([]part, error) {
		files, err := p.ownFiles()
		if err != nil {
			return nil, err
		}
		list, err := p.Organizer.ListCollections(ctx, files, kind)
		return p.collectionParts(list, kind), err
	}
}

func (s Source) collectionParts(list []organizer.Collection, kind organizer.CollectionKind) (parts []part) {
	for _, c := range list {
		parts = append(parts, part{name: c.Title + kind.FileExtension(), open: func(ctx context.Context) (io.ReadCloser, int64, error) {
			return s.openCollection(ctx, c)
		}})
	}
	return parts
}

func (s Source) openCollection(ctx context.Context, c organizer.Collection) (io.ReadCloser, int64, error) {
	if c.IsUnavailable {
		return nil, 0, space.ErrUnreachable
	}
	e, err := s.Organizer.NewExport(ctx, c)
	if err != nil {
		return nil, 0, err
	}
	return openStream(ctx, e.Stream)
}

// part is an entry of a [folder]: a subfolder if it has tree, or a file if it has open.
type part struct {
	name        string
	tree        func() (Tree, error)
	open        func(context.Context) (io.ReadCloser, int64, error)
	omitIfEmpty bool
}

func treePart(name string, t Tree) part {
	return part{name: name, tree: func() (Tree, error) { return t, nil }}
}

func optionalPart(name string, t Tree) part {
	return part{name: name, tree: func() (Tree, error) { return t, nil }, omitIfEmpty: true}
}

// folder is a [Tree] that consists of other trees and of generated files.
type folder func(context.Context) ([]part, error)

// parts returns the parts of the folder with names that are unique and valid on every system.
func (f folder) parts(ctx context.Context) ([]part, error) {
	parts, err := f(ctx)
	var names zipstream.NameAllocator
	for i := range parts {
		parts[i].name = names.Allocate(parts[i].name)
	}
	return parts, err
}

// find returns the part that a path begins with, its tree, and the rest of the path.
func (f folder) find(ctx context.Context, path string) (p part, t Tree, rest string, err error) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	parts, err := f.parts(ctx)
	switch i := slices.IndexFunc(parts, func(p part) bool { return p.name == name }); {
	case err != nil:
	case i < 0:
		err = space.ErrNotFound
	case parts[i].tree == nil:
		p = parts[i]
	default:
		p = parts[i]
		t, err = p.tree()
	}
	return p, t, "/" + rest, err
}

// List implements [Tree].
func (f folder) List(ctx context.Context, dir, after string) (list []Entry, _ error) {
	if dir == "/" {
		parts, err := f.parts(ctx)
		for _, p := range parts {
			if p.omitIfEmpty {
				if inner, err := f.List(ctx, "/"+p.name, ""); err == nil && len(inner) == 0 { // an unreadable part stays, so that the export reports it
					continue
				}
			}
			list = append(list, Entry{Path: "/" + p.name, Name: p.name, IsDir: p.tree != nil, ModTime: time.Now()})
		}
		return list, err
	}
	p, t, rest, err := f.find(ctx, dir)
	if err != nil || t == nil {
		return nil, cmp.Or(err, space.ErrNotFound)
	}
	list, err = t.List(ctx, rest, strings.TrimPrefix(after, "/"+p.name))
	for i := range list {
		list[i].Path = "/" + p.name + list[i].Path
	}
	return list, err
}

// Open implements [Tree].
func (f folder) Open(ctx context.Context, path string, sidecar bool) (io.ReadCloser, int64, error) {
	p, t, rest, err := f.find(ctx, path)
	if err != nil {
		return nil, 0, err
	} else if t == nil {
		return p.open(ctx)
	}
	return t.Open(ctx, rest, sidecar)
}
