package nameindex

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"redhen/provision/statedir"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// Rebuild makes the file at path anew from a view, and returns how many bytes it wrote, also when it fails. Searches
// may go on meanwhile; one Write at a time for each path. It syncs nothing: what a power cut tears fails its checksums.
func Rebuild(ctx context.Context, path string, v catalog.View) (written int64, err error) {
	if !v.FormatState().IsFullyUpgraded() {
		return 0, errors.New("write names: the space has yet to switch")
	}
	tmpPath := path + statedir.SuffixNew
	raw, err := os.OpenFile(tmpPath, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, fmt.Errorf("write names: %w", err)
	}
	defer os.Remove(tmpPath) // unless it has its name by then
	defer raw.Close()        // a damaged state ends this with a panic
	w := &indexWriter{out: bufio.NewWriterSize(raw, maxPageSize)}
	if err = w.writeIndex(ctx, v); err == nil {
		err = os.Rename(tmpPath, path)
	}
	if err != nil {
		return w.bytesWritten, fmt.Errorf("write names: %w", err)
	}
	return w.bytesWritten, nil
}

// indexWriter makes a file. It has the table and one page in memory.
type indexWriter struct {
	out          *bufio.Writer // keeps its first error
	bytesWritten int64
	pageHeaders  []byte // of the pages that are written
	currentPage  []byte
	pageFilter   trigramFilter // of that page
	pendingLines []byte        // of the run that is not in it yet
}

func (w *indexWriter) writeIndex(ctx context.Context, v catalog.View) error {
	dirs := collectDirRows(ctx, v)
	var table []byte
	for _, row := range dirs {
		dir := catalog.NodeID(row[:])
		for name := range v.FoldedNames(dir) {
			if w.addLine(name); len(w.currentPage)+len(w.pendingLines) < targetPageSize {
				continue
			}
			w.finishRun(dir)
			if w.finishPage(); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		w.finishRun(dir)
		table = append(table, row[:]...)
	}
	w.finishPage()
	table = append(table, w.pageHeaders...)
	w.write(table)
	w.write(appendUint32s(nil, uint32(len(dirs)), uint32(len(w.pageHeaders)/pageHeaderSize), tableChecksum(table)))
	return errors.Join(ctx.Err(), w.out.Flush())
}

// collectDirRows returns the rows of the table for all that can be reached from the root; for a part of them once ctx has ended.
func collectDirRows(ctx context.Context, v catalog.View) (rows [][dirRowSize]byte) {
	enter := func(dir catalog.NodeID, digest catalog.Digest) bool {
		rows = append(rows, [dirRowSize]byte(append(dir[:], digest[:]...)))
		return true
	}
	for range v.WalkNames(enter) {
		if ctx.Err() != nil {
			break
		}
	}
	slices.SortFunc(rows, func(a, b [dirRowSize]byte) int { return bytes.Compare(a[:], b[:]) })
	return rows
}

// addLine relies on that no name has a tab or a newline (catalog.CheckName).
func (w *indexWriter) addLine(name []byte) {
	w.pendingLines = append(w.pendingLines, name...)
	folded, spelled := collation.SearchForms(string(name))
	if folded != string(name) || spelled != folded {
		w.pendingLines = append(append(w.pendingLines, '\t'), folded...)
	}
	if spelled != folded {
		w.pendingLines = append(append(w.pendingLines, '\t'), spelled...)
	}
	w.pendingLines = append(w.pendingLines, '\n')
}

func (w *indexWriter) finishRun(dir catalog.NodeID) {
	if len(w.pendingLines) > 0 {
		w.pageFilter.add(w.pendingLines)
		w.currentPage = append(appendUint32s(append(w.currentPage, dir[:]...), uint32(len(w.pendingLines))), w.pendingLines...)
		w.pendingLines = w.pendingLines[:0]
	}
}

func (w *indexWriter) finishPage() {
	w.write(w.currentPage)
	w.pageHeaders = append(appendUint32s(w.pageHeaders, uint32(len(w.currentPage)), checksum(w.currentPage)), w.pageFilter[:]...)
	w.currentPage, w.pageFilter = w.currentPage[:0], trigramFilter{}
}

func (w *indexWriter) write(b []byte) {
	n, _ := w.out.Write(b) // Flush tells
	w.bytesWritten += int64(n)
}

func appendUint32s(b []byte, numbers ...uint32) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}
