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
	"sync"

	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// An index file consists of pages, a table and a footer. Integers are four bytes long and
// big-endian. The contents are sorted in the order of [catalog.SearchKey].
//
//	page:   a sequence of runs; a run is a directory ID, a length, and that many bytes of lines
//	line:   a folded name, its two [collation.SearchForms] after one tab each, and a newline;
//	        trailing forms are omitted if they equal the field before them
//	table:  the ID and digest of each directory, then the length, checksum and filter of each page
//	footer: the number of directories, the number of pages, and a checksum of the table and
//	        the format version
const (
	dirIDSize      = len(catalog.NodeID{})
	dirRowSize     = dirIDSize + len(catalog.Digest{})
	runHeaderSize  = dirIDSize + 4
	pageHeaderSize = 8 + filterSize
	footerSize     = 12

	targetPageSize = 16 << 10 // a page ends after the line that brings it to this size
	maxPageSize    = 4 * targetPageSize
	maxTableSize   = 64 << 20
)

var errCorruptIndex = errors.New("name index file is corrupt or incomplete")

// tableChecksum returns the checksum of the table. The checksum also covers the format version and
// the name folding rules, so a file in another format or with other rules fails the check.
func tableChecksum(table []byte) uint32 {
	return crc32.Update(checksum([]byte("names 2, "+collation.SearchFormsVersion())), crc32.MakeTable(crc32.Castagnoli), table)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func readUint32(b []byte) int64 { return int64(binary.BigEndian.Uint32(b)) }

// indexReader is an index file that is open for a search.
type indexReader struct {
	src                  io.ReaderAt
	dirRows, pageHeaders []byte // the index file's table: one row per directory, and one header per page of names
	searchErr            error  // the error that stopped matchingKeys early
}

// tableBuffers holds buffers for the table, which takes 2 MB for a million names. Allocating them
// for each search would cost more than reading the table.
var tableBuffers = sync.Pool{New: func() any { return new([]byte) }}

// openIndex reads and verifies the table of an index file. The reader keeps the table in buf, which
// grows if necessary.
func openIndex(raw *os.File, buf *[]byte) (*indexReader, error) {
	info, err := raw.Stat()
	if err != nil {
		return nil, err
	}
	footer, at := make([]byte, footerSize), info.Size()-footerSize
	if _, err := raw.ReadAt(footer, at); err != nil {
		return nil, err
	}
	dirs := readUint32(footer) * int64(dirRowSize)
	size := dirs + readUint32(footer[4:])*pageHeaderSize
	if size > min(at, maxTableSize) {
		return nil, errCorruptIndex
	}
	table := slices.Grow((*buf)[:0], int(size))[:size]
	*buf = table
	if _, err := raw.ReadAt(table, at-size); err != nil {
		return nil, err
	}
	if int64(tableChecksum(table)) != readUint32(footer[8:]) {
		return nil, errCorruptIndex
	}
	return &indexReader{src: raw, dirRows: table[:dirs], pageHeaders: table[dirs:]}, nil
}

// hasDirDigest reports whether the index recorded the directory with this digest, a hash that
// changes with every change in the directory's subtree. If so, the index is current for the
// directory and everything below it.
func (r *indexReader) hasDirDigest(dir catalog.NodeID, digest catalog.Digest) bool {
	recorded, ok := r.dirDigest(dir)
	return ok && recorded == digest
}

// dirDigest returns the digest that a directory had when the index was written.
func (r *indexReader) dirDigest(dir catalog.NodeID) (catalog.Digest, bool) {
	row := func(i int) []byte { return r.dirRows[i*dirRowSize:][:dirRowSize] }
	i, ok := sort.Find(len(r.dirRows)/dirRowSize, func(i int) int { return bytes.Compare(dir[:], row(i)[:dirIDSize]) })
	if !ok {
		return catalog.Digest{}, false
	}
	return catalog.Digest(row(i)[dirIDSize:]), true
}

// matchingKeys iterates over the keys of the names that match query. It reads only the pages whose
// Bloom filter may contain the query's words.
func (r *indexReader) matchingKeys(query collation.Query) iter.Seq[catalog.SearchKey] {
	return func(yield func(catalog.SearchKey) bool) {
		var at int64
		buf := make([]byte, maxPageSize)
		for header := range slices.Chunk(r.pageHeaders, pageHeaderSize) {
			page := buf[:min(readUint32(header), maxPageSize)]
			if query.MayMatch((*trigramFilter)(header[8:]).mayContain) {
				if _, err := r.src.ReadAt(page, at); err != nil || int64(checksum(page)) != readUint32(header[4:]) {
					r.searchErr = errors.Join(errCorruptIndex, err)
				}
				if r.searchErr != nil || !r.scanPage(page, query, yield) {
					return
				}
			}
			at += int64(len(page))
		}
	}
}

// scanPage yields the keys of the names in a page of the index file that match query. It reports
// whether the search should continue.
func (r *indexReader) scanPage(page []byte, query collation.Query, yield func(catalog.SearchKey) bool) bool {
	substr := []byte(query.RequiredSubstring())
	for len(page) > 0 {
		if len(page) < runHeaderSize || readUint32(page[dirIDSize:]) > int64(len(page)-runHeaderSize) {
			r.searchErr = errCorruptIndex
			return false
		}
		dir, lines := catalog.NodeID(page), page[runHeaderSize:][:readUint32(page[dirIDSize:])]
		page = page[runHeaderSize+len(lines):]
		for line := range linesContaining(lines, substr) {
			name, folded, spelled := parseLine(line)
			if query.MatchesForms(folded, spelled) && !yield(catalog.SearchKey{Dir: dir, Name: name}) {
				return false
			}
		}
	}
	return true
}

// linesContaining iterates over the lines that contain substr. The lines are yielded without their
// newlines.
func linesContaining(lines, substr []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for len(lines) > 0 {
			at := indexSubstring(lines, substr)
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

// parseLine splits a line of the index file into the file name and its two [collation.SearchForms].
// A form that the line omits equals the field before it.
func parseLine(line string) (name, folded, spelled string) {
	name, forms, more := strings.Cut(line, "\t")
	if !more {
		return name, name, name
	}
	if folded, spelled, more = strings.Cut(forms, "\t"); !more {
		spelled = folded
	}
	return name, folded, spelled
}
