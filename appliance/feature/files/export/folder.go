package export

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download/zipstream"
)

// Part is an entry of a [Folder]: a subfolder or a generated file.
type Part struct {
	name        string
	tree        func() (Tree, error) // nil for a file
	open        func(context.Context) (io.ReadCloser, int64, error)
	omitIfEmpty bool
}

// FilePart returns a generated file. The results of open are those of [Tree.Open].
func FilePart(name string, open func(context.Context) (io.ReadCloser, int64, error)) Part {
	return Part{name: name, open: open}
}

// TreePart returns a subfolder with the content of t.
func TreePart(name string, t Tree) Part {
	return Part{name: name, tree: func() (Tree, error) { return t, nil }}
}

// OptionalPart is like [TreePart] for a subfolder that is not listed while it is empty.
func OptionalPart(name string, t Tree) Part {
	return Part{name: name, tree: func() (Tree, error) { return t, nil }, omitIfEmpty: true}
}

// Folder is a [Tree] that consists of other trees and of generated files. Each call must return a
// new slice.
type Folder func(context.Context) ([]Part, error)

// FixedFolder returns a folder that always has the given parts.
func FixedFolder(parts ...Part) Folder {
	return func(context.Context) ([]Part, error) { return slices.Clone(parts), nil }
}

// parts returns the parts of the folder with names that are unique and valid on every system.
func (f Folder) parts(ctx context.Context) ([]Part, error) {
	parts, err := f(ctx)
	var names zipstream.NameAllocator
	for i := range parts {
		parts[i].name = names.Allocate(parts[i].name)
	}
	return parts, err
}

// find returns the part that a path begins with, its tree, and the rest of the path.
func (f Folder) find(ctx context.Context, path string) (p Part, t Tree, rest string, err error) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	parts, err := f.parts(ctx)
	switch i := slices.IndexFunc(parts, func(p Part) bool { return p.name == name }); {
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
func (f Folder) List(ctx context.Context, dir, after string) (list []Entry, _ error) {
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
func (f Folder) Open(ctx context.Context, path string, sidecar bool) (io.ReadCloser, int64, error) {
	p, t, rest, err := f.find(ctx, path)
	if err != nil {
		return nil, 0, err
	} else if t == nil {
		return p.open(ctx)
	}
	return t.Open(ctx, rest, sidecar)
}
