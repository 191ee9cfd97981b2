package sourcefs

import (
	"archive/zip"
	"context"
	"errors"
	"io"
	"math"
	"path"
	"slices"
	"strings"

	"redhen/appliance/media/filetype"
)

// maxList bounds the list of one zip, in bytes. That of a Takeout's part of 50 GB has about 9 MB.
const maxList = 32 << 20

// packed says where in a zip a file is. It is all that stays in memory of the zip's list.
type packed struct {
	offset, size int64
	sum          uint32 // CRC-32 of the unpacked bytes
	inner        int32  // where in File.Path the name within the zip begins
	deflated     bool
}

func (w walker) zip(ctx context.Context, outer File) error {
	r, err := openAt(w.src, outer.at)
	if err != nil {
		return w.Miss(outer.Path, err)
	}
	defer r.Close()
	entries, err := list(r, outer.Size)
	if err != nil {
		return w.Miss(outer.Path, err)
	}
	for i, name := range names(entries) {
		if strings.HasSuffix(name, "/") || slices.ContainsFunc(strings.Split(name, "/"), filetype.Leftover) {
			continue
		}
		f, err := inZip(outer, entries[i], name)
		if err != nil {
			err = w.Miss(f.Path, err)
		} else {
			err = w.File(f, func() (*Reader, error) { return newReader(r, f, nil), nil })
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func list(r io.ReaderAt, size int64) ([]*zip.File, error) {
	bounded := &rationed{ReaderAt: r, left: maxList}
	z, err := zip.NewReader(bounded, size)
	bounded.left = math.MaxInt64
	switch {
	case bounded.err != nil:
		return nil, bounded.err
	case err != nil && !errors.Is(err, zip.ErrInsecurePath): // no name of it is written to
		return nil, ErrBroken
	}
	return z.File, nil
}

// rationed reads so many bytes, and remembers an error that is not the zip's fault.
type rationed struct {
	io.ReaderAt
	left int64
	err  error
}

func (r *rationed) ReadAt(b []byte, off int64) (int, error) {
	if off < 0 {
		return 0, ErrBroken
	}
	if r.left -= int64(len(b)); r.left < 0 {
		r.err = ErrCrowded
		return 0, r.err
	}
	n, err := r.ReaderAt.ReadAt(b, off)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}

// inZip describes an entry; its Path is set whatever the error is.
func inZip(outer File, e *zip.File, name string) (File, error) {
	f := File{Path: outer.Path + path.Clean("/"+name), Size: int64(e.UncompressedSize64), ModTime: e.Modified, at: outer.at}
	switch {
	case e.Flags&1 != 0:
		return f, ErrLocked
	case e.Method != zip.Store && e.Method != zip.Deflate:
		return f, ErrMethod
	case !e.Mode().IsRegular():
		return f, ErrLink
	case IsArchive(name):
		return f, ErrNested
	}
	offset, err := e.DataOffset()
	if err != nil || offset < 0 || e.CompressedSize64 > uint64(outer.Size) || e.UncompressedSize64/maxRatio > e.CompressedSize64 {
		return f, ErrBroken
	}
	f.packed = packed{offset, int64(e.CompressedSize64), e.CRC32, int32(len(outer.Path) + 1), e.Method == zip.Deflate}
	return f, nil
}

// maxRatio is more than deflate can pack into one byte.
const maxRatio = 1100
