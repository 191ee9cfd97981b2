package snapshot

import (
	"archive/tar"
	"cmp"
	"context"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// WriteTar writes a snapshot to w as a tar archive, with the owners that the container sees. It
// collects the pages in one file in tempDir, and needs no privileges. If the snapshot cannot be
// read, nothing is written to w.
func WriteTar(ctx context.Context, store Store, seq uint64, tempDir string, w io.Writer) error {
	pages, err := createUnnamed(tempDir)
	if err != nil || seq == 0 {
		pages.Close()
		return cmp.Or(err, ErrNotFound)
	}
	defer pages.Close()
	var count uint64
	index, err := readIndex(ctx, store, seq, func(page []byte, position uint64) (uint64, error) {
		if position == 0 {
			count++
			position = count
		}
		_, err := pages.WriteAt(page, int64(position)*pageSize)
		return position, err
	})
	archive, firstPaths := tar.NewWriter(w), map[*file]string{}
	for i := 0; i < len(index) && err == nil; i++ {
		h := tarHeader(index[i], firstPaths)
		if err = archive.WriteHeader(h); err == nil {
			err = copyPages(ctx, archive, pages, index[i].file, h.Size)
		}
	}
	if err != nil {
		return err
	}
	return archive.Close()
}

func tarHeader(e entry, firstPaths map[*file]string) *tar.Header {
	a := e.attributes
	h := &tar.Header{Name: e.path, Mode: int64(a.Mode), Uid: int(a.UID), Gid: int(a.GID), ModTime: a.modTime(), Format: tar.FormatGNU}
	switch {
	case e.kind == unix.S_IFDIR:
		h.Typeflag, h.Name = tar.TypeDir, e.path+"/"
	case e.kind == unix.S_IFLNK:
		h.Typeflag, h.Linkname = tar.TypeSymlink, e.target
	case firstPaths[e.file] != "":
		h.Typeflag, h.Linkname = tar.TypeLink, firstPaths[e.file]
	default:
		h.Typeflag, h.Size, firstPaths[e.file] = tar.TypeReg, e.stamp.size, e.path
	}
	return h
}

// copyPages writes a file whose values are positions in pages.
func copyPages(ctx context.Context, w io.Writer, pages *os.File, f *file, size int64) error {
	buffer := make([]byte, min(size+pageSize-1, blockSize))
	for offset := int64(0); offset < size; offset += blockSize {
		clear(buffer)
		b := f.block(offset / blockSize)
		for n, page := range pagesOf(b.mask) {
			if offset+int64(page)*pageSize >= size {
				break
			}
			if _, err := pages.ReadAt(buffer[page*pageSize:][:pageSize], int64(b.values[n])*pageSize); err != nil {
				return err
			}
		}
		if _, err := w.Write(buffer[:min(size-offset, blockSize)]); err != nil || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
	}
	return nil
}
