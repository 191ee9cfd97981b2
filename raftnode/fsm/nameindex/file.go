package nameindex

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"os"
	"slices"
	"sort"
	"strings"

	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// A file is pages, a table, and an end. Numbers have four bytes, big-endian. All is in the order of catalog.Key.
//
//	page:  runs, each of a directory, a length, and lines
//	line:  a folded name; behind tabs its alphabet.Forms, but for the last ones if they repeat what is before; a newline
//	table: for each directory its ID and its digest; then for each page its length, its checksum and its filter
//	end:   the number of directories, that of pages, and the checksum of the table and the format
const (
	idSize   = len(catalog.NodeID{})
	dirSize  = idSize + len(catalog.Digest{})
	runHead  = idSize + 4
	pageHead = 8 + filterSize
	endSize  = 12

	pageSize = 16 << 10 // a page ends with the line that brings it so far
	maxPage  = 4 * pageSize
	maxTable = 64 << 20
)

var errDamaged = errors.New("not a whole file of names")

// tableSum fits no file of another format, nor one whose names were folded by other rules.
func tableSum(table []byte) uint32 {
	return crc32.Update(checksum([]byte("names 2, "+collation.Rules())), crc32.MakeTable(crc32.Castagnoli), table)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func number(b []byte) int64 { return int64(binary.BigEndian.Uint32(b)) }

// file is one that is open for a search.
type file struct {
	raw         io.ReaderAt
	dirs, pages []byte // the two parts of the table
	err         error  // why keys came to an early end
}

// open reads the table.
func open(raw *os.File) (*file, error) {
	info, err := raw.Stat()
	if err != nil {
		return nil, err
	}
	end, at := make([]byte, endSize), info.Size()-endSize
	if _, err := raw.ReadAt(end, at); err != nil {
		return nil, err
	}
	dirs := number(end) * int64(dirSize)
	size := dirs + number(end[4:])*pageHead
	if size > min(at, maxTable) {
		return nil, errDamaged
	}
	table := make([]byte, size)
	if _, err := raw.ReadAt(table, at-size); err != nil {
		return nil, err
	}
	if int64(tableSum(table)) != number(end[8:]) {
		return nil, errDamaged
	}
	return &file{raw: raw, dirs: table[:dirs], pages: table[dirs:]}, nil
}

// has reports whether the file has a directory, and so all below it, as it is with this digest.
func (f *file) has(dir catalog.NodeID, digest catalog.Digest) bool {
	row := append(dir[:], digest[:]...)
	_, ok := sort.Find(len(f.dirs)/dirSize, func(i int) int { return bytes.Compare(row, f.dirs[i*dirSize:][:dirSize]) })
	return ok
}

// keys goes through the names that are wanted. It reads the pages whose filters let the words pass.
func (f *file) keys(wanted collation.Wanted) iter.Seq[catalog.Key] {
	return func(yield func(catalog.Key) bool) {
		var at int64
		room := make([]byte, maxPage)
		for head := range slices.Chunk(f.pages, pageHead) {
			page := room[:min(number(head), maxPage)]
			if wanted.Maybe((*filter)(head[8:]).mayHave) {
				if _, err := f.raw.ReadAt(page, at); err != nil || int64(checksum(page)) != number(head[4:]) {
					f.err = errors.Join(errDamaged, err)
				}
				if f.err != nil || !f.sift(page, wanted, yield) {
					return
				}
			}
			at += int64(len(page))
		}
	}
}

// sift yields the names of a page that are wanted, and reports whether the search goes on.
func (f *file) sift(page []byte, wanted collation.Wanted, yield func(catalog.Key) bool) bool {
	clue := []byte(wanted.Clue())
	for len(page) > 0 {
		if len(page) < runHead || number(page[idSize:]) > int64(len(page)-runHead) {
			f.err = errDamaged
			return false
		}
		dir, lines := catalog.NodeID(page), page[runHead:][:number(page[idSize:])]
		page = page[runHead+len(lines):]
		for line := range linesWith(lines, clue) {
			name, folded, spelled := fields(line)
			if wanted.InForms(folded, spelled) && !yield(catalog.Key{Dir: dir, Name: name}) {
				return false
			}
		}
	}
	return true
}

// linesWith goes through the lines that have a clue, without their newlines.
func linesWith(lines, clue []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for len(lines) > 0 {
			at := bytes.Index(lines, clue)
			if at < 0 {
				return
			}
			var line []byte
			line, lines, _ = bytes.Cut(lines[bytes.LastIndexByte(lines[:at], '\n')+1:], []byte{'\n'})
			if !yield(string(line)) {
				return
			}
		}
	}
}

func fields(line string) (name, folded, spelled string) {
	name, forms, more := strings.Cut(line, "\t")
	if !more {
		return name, name, name
	}
	if folded, spelled, more = strings.Cut(forms, "\t"); !more {
		spelled = folded
	}
	return name, folded, spelled
}
