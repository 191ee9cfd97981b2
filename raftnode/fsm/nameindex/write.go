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

// Write makes the file at path anew from a view, and returns how many bytes it wrote, also when it fails. Searches
// may go on meanwhile; one Write at a time for each path. It syncs nothing: what a power cut tears fails its checksums.
func Write(ctx context.Context, path string, v catalog.View) (written int64, err error) {
	if !v.Rules().Final() {
		return 0, errors.New("write names: the space has yet to switch")
	}
	fresh := path + statedir.DotNew
	raw, err := os.OpenFile(fresh, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, fmt.Errorf("write names: %w", err)
	}
	defer os.Remove(fresh) // unless it has its name by then
	defer raw.Close()      // a damaged state ends this with a panic
	w := &writer{out: bufio.NewWriterSize(raw, maxPage)}
	if err = w.all(ctx, v); err == nil {
		err = os.Rename(fresh, path)
	}
	if err != nil {
		return w.written, fmt.Errorf("write names: %w", err)
	}
	return w.written, nil
}

// writer makes a file. It has the table and one page in memory.
type writer struct {
	out     *bufio.Writer // keeps its first error
	written int64
	heads   []byte // of the pages that are written
	page    []byte
	filter  filter // of that page
	lines   []byte // of the run that is not in it yet
}

func (w *writer) all(ctx context.Context, v catalog.View) error {
	dirs := directories(ctx, v)
	var table []byte
	for _, row := range dirs {
		dir := catalog.NodeID(row[:])
		for name := range v.Names(dir) {
			if w.addLine(name); len(w.page)+len(w.lines) < pageSize {
				continue
			}
			w.endRun(dir)
			if w.endPage(); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		w.endRun(dir)
		table = append(table, row[:]...)
	}
	w.endPage()
	table = append(table, w.heads...)
	w.write(table)
	w.write(appendNumbers(nil, uint32(len(dirs)), uint32(len(w.heads)/pageHead), tableSum(table)))
	return errors.Join(ctx.Err(), w.out.Flush())
}

// directories returns the rows of the table for all that can be reached from the root; for a part of them once ctx has ended.
func directories(ctx context.Context, v catalog.View) (rows [][dirSize]byte) {
	enter := func(dir catalog.NodeID, digest catalog.Digest) bool {
		rows = append(rows, [dirSize]byte(append(dir[:], digest[:]...)))
		return true
	}
	for range v.Walk(enter) {
		if ctx.Err() != nil {
			break
		}
	}
	slices.SortFunc(rows, func(a, b [dirSize]byte) int { return bytes.Compare(a[:], b[:]) })
	return rows
}

// addLine relies on that no name has a tab or a newline (catalog.CheckName).
func (w *writer) addLine(name []byte) {
	w.lines = append(w.lines, name...)
	folded, spelled := collation.Forms(string(name))
	if folded != string(name) || spelled != folded {
		w.lines = append(append(w.lines, '\t'), folded...)
	}
	if spelled != folded {
		w.lines = append(append(w.lines, '\t'), spelled...)
	}
	w.lines = append(w.lines, '\n')
}

func (w *writer) endRun(dir catalog.NodeID) {
	if len(w.lines) > 0 {
		w.filter.add(w.lines)
		w.page = append(appendNumbers(append(w.page, dir[:]...), uint32(len(w.lines))), w.lines...)
		w.lines = w.lines[:0]
	}
}

func (w *writer) endPage() {
	w.write(w.page)
	w.heads = append(appendNumbers(w.heads, uint32(len(w.page)), checksum(w.page)), w.filter[:]...)
	w.page, w.filter = w.page[:0], filter{}
}

func (w *writer) write(b []byte) {
	n, _ := w.out.Write(b) // Flush tells
	w.written += int64(n)
}

func appendNumbers(b []byte, numbers ...uint32) []byte {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint32(b, n)
	}
	return b
}
