package importer

import (
	"context"
	"io/fs"
	"time"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
)

// Own returns a space as a source, for as long as ctx lasts. Its names are paths of the space.
func Own(ctx context.Context, files *space.FS) sourcefs.Source {
	return own{
		list: func(p string) ([]space.Info, error) { return files.List(ctx, p) },
		stat: func(p string) (space.Info, error) { return files.Stat(ctx, p) },
		open: func(p string) (*space.File, error) { return files.Open(ctx, p) },
	}
}

type own struct {
	list func(string) ([]space.Info, error)
	stat func(string) (space.Info, error)
	open func(string) (*space.File, error)
}

func (o own) ReadDir(name string) (entries []fs.DirEntry, _ error) {
	list, err := o.list(name)
	for _, i := range list {
		entries = append(entries, fs.FileInfoToDirEntry(ownInfo{i}))
	}
	return entries, err
}

func (o own) Open(name string) (fs.File, error) {
	info, err := o.stat(name)
	if err != nil || info.Dir {
		return ownFolder{info}, err
	}
	f, err := o.open(name)
	if err != nil {
		return nil, err
	}
	return ownFile{f}, nil
}

type ownFile struct{ *space.File }

func (f ownFile) Stat() (fs.FileInfo, error) { return ownInfo{f.Info()}, nil }

type ownFolder struct{ info space.Info }

func (f ownFolder) Stat() (fs.FileInfo, error) { return ownInfo{f.info}, nil }
func (ownFolder) Read([]byte) (int, error)     { return 0, space.ErrIsDirectory }
func (ownFolder) Close() error                 { return nil }

type ownInfo struct{ i space.Info }

func (o ownInfo) Name() string       { return o.i.Name }
func (o ownInfo) Size() int64        { return o.i.Size }
func (o ownInfo) ModTime() time.Time { return o.i.ModTime }
func (o ownInfo) IsDir() bool        { return o.i.Dir }
func (o ownInfo) Sys() any           { return nil }

func (o ownInfo) Mode() fs.FileMode {
	if o.i.Dir {
		return fs.ModeDir
	}
	return 0
}
