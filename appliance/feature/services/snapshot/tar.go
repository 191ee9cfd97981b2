package snapshot

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"redhen/appliance/files/budget"
)

// maxTarZeros is how many bytes of holes an archive spells out, because not every tool reads sparse
// entries. It exceeds the largest volumes, so only a file that is sparse on its disk reaches it.
const maxTarZeros = 5 << 30

// WriteTar writes a snapshot to w as a tar archive, with the owners that the container sees. It
// collects the pages in one file in tempDir, and needs no privileges. If the snapshot cannot be
// read, nothing is written to w.
func WriteTar(ctx context.Context, store Store, seq uint64, tempDir string, w io.Writer) error {
	return WriteRearrangedTar(ctx, store, seq, tempDir, w, nil)
}

// WriteRearrangedTar is like [WriteTar], but first lets rearrange, unless it is nil, move and remove
// entries and confine links. The edit that it gets can neither add content nor be stored.
func WriteRearrangedTar(ctx context.Context, store Store, seq uint64, tempDir string, w io.Writer, rearrange func(*Edit) error) error {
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
	if err == nil {
		err = budget.Reserve(ctx, min(indexMemory(index, count), budget.MaxListingBytes))
	}
	if err == nil && rearrange != nil {
		index, err = index.rearranged(rearrange)
	}
	archive, firstPaths, zerosLeft := tar.NewWriter(w), map[*file]string{}, int64(maxTarZeros)
	for i := 0; i < len(index) && err == nil; i++ {
		h := tarHeader(index[i], firstPaths)
		content := tarContent{pages, index[i].file, h.Size}
		if zeros := h.Size - content.storedBytes(); zeros > zerosLeft {
			err = content.writeSparse(ctx, w, h)
		} else if err = archive.WriteHeader(h); err == nil {
			zerosLeft -= zeros
			err = cmp.Or(content.write(ctx, archive, false), archive.Flush())
		}
	}
	if err != nil {
		return err
	}
	return archive.Close()
}

func (l listing) rearranged(rearrange func(*Edit) error) (listing, error) {
	edit := &Edit{entries: make(map[string]entry, len(l))}
	for _, e := range l {
		edit.entries[e.path] = e
	}
	err := rearrange(edit)
	result := listing(slices.AppendSeq(l[:0], maps.Values(edit.entries)))
	result.sort()
	return result, err
}

// indexMemory estimates the memory of an index that locates pageCount pages.
func indexMemory(index listing, pageCount uint64) int64 {
	size := 8 * int64(pageCount)
	for _, e := range index {
		size += int64(e.cost() + blockCost)
	}
	return size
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

// tarContent is the content of an entry. The values of its file are positions in pages.
type tarContent struct {
	pages *os.File
	file  *file // may be nil if size is zero
	size  int64
}

// storedPages yields the offset and the content of each page that is not a hole, in order.
func (c tarContent) storedPages(yield func(int64, *io.SectionReader) bool) {
	if c.size == 0 {
		return
	}
	for _, i := range append([]int64{0}, slices.Sorted(maps.Keys(c.file.rest))...) {
		b := c.file.block(i)
		for n, page := range pagesOf(b.mask) {
			offset := i*blockSize + int64(page)*pageSize
			if offset >= c.size || !yield(offset, io.NewSectionReader(c.pages, int64(b.values[n])*pageSize, min(pageSize, c.size-offset))) {
				return
			}
		}
	}
}

func (c tarContent) storedBytes() (sum int64) {
	for _, page := range c.storedPages {
		sum += page.Size()
	}
	return sum
}

// write writes the stored pages, and zeros for the holes unless it skips them.
func (c tarContent) write(ctx context.Context, w io.Writer, skipsHoles bool) error {
	out, done := bufio.NewWriterSize(w, int(min(c.size+1, blockSize))), int64(0)
	fillUpTo := func(offset int64) (err error) {
		for ; !skipsHoles && done < offset && err == nil && ctx.Err() == nil; done += pageSize {
			_, err = out.Write(zeroPage[:min(pageSize, offset-done)])
		}
		return cmp.Or(err, ctx.Err())
	}
	for offset, page := range c.storedPages {
		if err := fillUpTo(offset); err != nil {
			return err
		} else if _, err := out.ReadFrom(page); err != nil {
			return err
		}
		done += pageSize
	}
	return cmp.Or(fillUpTo(c.size), out.Flush())
}

// writeSparse writes a whole entry in GNU tar's PAX sparse format 1.0, in which a list of the offsets
// and lengths of the data precedes that data. Package tar reads this format, but does not write it.
func (c tarContent) writeSparse(ctx context.Context, w io.Writer, h *tar.Header) error {
	var ranges [][2]int64
	for offset, page := range c.storedPages {
		if last := len(ranges) - 1; last >= 0 && ranges[last][0]+ranges[last][1] == offset {
			ranges[last][1] += page.Size()
		} else {
			ranges = append(ranges, [2]int64{offset, page.Size()})
		}
	}
	list := fmt.Appendln(nil, len(ranges)+1)
	for _, r := range append(ranges, [2]int64{c.size, 0}) { // the empty range marks the end of the file
		list = fmt.Appendf(list, "%d\n%d\n", r[0], r[1])
	}
	list = append(list, tarPadding(int64(len(list)))...)

	// Package tar drops keys that begin with "GNU.sparse.", so they are renamed afterwards. They sort
	// first among the records, which follow the first block and have no checksum.
	h.Format, h.Size = tar.FormatPAX, int64(len(list))+c.storedBytes()
	h.PAXRecords = map[string]string{"GNU_sparse.major": "1", "GNU_sparse.minor": "0", "GNU_sparse.realsize": fmt.Sprint(c.size)}
	var header bytes.Buffer
	if err := tar.NewWriter(&header).WriteHeader(h); err != nil {
		return err
	}
	records := header.Bytes()[tarBlockSize:]
	copy(records, bytes.Replace(records, []byte("GNU_"), []byte("GNU."), len(h.PAXRecords)))

	if _, err := w.Write(append(header.Bytes(), list...)); err != nil {
		return err
	} else if err := c.write(ctx, w, true); err != nil {
		return err
	}
	_, err := w.Write(tarPadding(h.Size))
	return err
}

const tarBlockSize = 512

// tarPadding returns the zeros that fill the last block after size bytes.
func tarPadding(size int64) []byte { return zeroPage[:-size&(tarBlockSize-1)] }
