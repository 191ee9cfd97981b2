package upload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"redhen/appliance/files/space"
)

const (
	// MaxSmallFileSize is the most bytes of a file that is stored beside others: it waits in memory.
	MaxSmallFileSize = 256 << 10
	// maxBatchMemoryBytes is the memory of all crowds of a box. A file counts twice its bytes, and minFileMemoryBytes at least.
	maxBatchMemoryBytes = 24 << 20
	minFileMemoryBytes  = 48 << 10
)

// Batch stores the files of one request side by side, so that they wait for the other houses together.
// It is for one goroutine, which ends it with Wait.
type Batch struct {
	manager *Manager
	queue   []*pendingFile // in the order of coming
}

// BatchFile is a file for a Crowd.
type BatchFile struct {
	// Name says which files may want the same place: those get theirs in the order of coming.
	Name  string
	Store Store
	// OnResult gets the outcome: within Add or Wait, and after that of all files before.
	OnResult func(space.WriteResult, error)
}

type pendingFile struct {
	BatchFile
	done   chan struct{} // closed when answer and err are set
	result space.WriteResult
	err    error
}

// NewBatch returns an empty one.
func (manager *Manager) NewBatch() *Batch { return &Batch{manager: manager} }

// Add reads a file to its end; space.WithSizeHint may say how long it is at most. For a small one it returns before that is stored.
func (c *Batch) Add(ctx context.Context, f BatchFile, r io.Reader) {
	head, err := io.ReadAll(io.LimitReader(r, MaxSmallFileSize+1))
	if err == nil && len(head) <= MaxSmallFileSize {
		c.addSmallFile(ctx, f, head)
		return
	}
	if err != nil {
		c.enqueue(f).finish(space.WriteResult{}, errors.Join(space.ErrUploadTruncated, err))
		return
	}
	previous := c.lastWithSameName(f)
	c.enqueue(f).stageAndCreate(ctx, space.WithSizeHint(io.MultiReader(bytes.NewReader(head), r), space.SizeHint(r)), previous)
}

// addSmallFile waits for memory, and has a file stored in a goroutine of its own.
func (c *Batch) addSmallFile(ctx context.Context, f BatchFile, b []byte) {
	previous, weight := c.lastWithSameName(f), max(2*int64(len(b)), minFileMemoryBytes)
	pending := c.enqueue(f)
	if err := c.manager.batchMemory.Acquire(ctx, weight); err != nil {
		pending.finish(space.WriteResult{}, err)
		return
	}
	go func() { // Wait waits for it
		defer c.manager.batchMemory.Release(weight)
		pending.stageAndCreate(ctx, space.WithSizeHint(bytes.NewReader(b), int64(len(b))), previous)
	}()
}

// lastWithSameName returns the last file that may want the place of f, or nil.
func (c *Batch) lastWithSameName(f BatchFile) *pendingFile {
	for _, pending := range slices.Backward(c.queue) {
		if strings.EqualFold(pending.Name, f.Name) {
			return pending
		}
	}
	return nil
}

func (c *Batch) enqueue(f BatchFile) *pendingFile {
	c.reportResults(MaxBundleFiles - 1)
	pending := &pendingFile{BatchFile: f, done: make(chan struct{})}
	c.queue = append(c.queue, pending)
	return pending
}

// Wait returns when all files have been told their outcomes.
func (c *Batch) Wait() { c.reportResults(0) }

func (c *Batch) reportResults(n int) {
	for ; len(c.queue) > n; c.queue = c.queue[1:] {
		pending := c.queue[0]
		<-pending.done
		pending.OnResult(pending.result, pending.err)
	}
}

// stageAndCreate keeps the bytes, and names them when the file before, if there is one, is over.
func (f *pendingFile) stageAndCreate(ctx context.Context, r io.Reader, previous *pendingFile) {
	c, err := f.Store.Stage(ctx, r)
	if previous != nil {
		<-previous.done
	}
	if err != nil {
		f.finish(space.WriteResult{}, err)
		return
	}
	f.finish(f.Store.CreateFile(ctx, c))
}

func (f *pendingFile) finish(a space.WriteResult, err error) {
	f.result, f.err = a, err
	close(f.done)
}
