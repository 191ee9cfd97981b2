package rebuild

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

const (
	// A running box has a record in memory for each file that it has yet to fetch. A million files need
	// about 640 MiB.
	baseMemoryBytes    = 68 << 20
	memoryBytesPerFile = 600
	parallelCounts     = 8
	// maxFilesPerPiece is more than a piece of a list has room for. A usual piece describes about 80 files.
	maxFilesPerPiece = 1000
)

// MemoryWarning returns a warning if a box with that much memory is too small to fetch the circle's files
// while it runs, and otherwise "". A totalMemory of 0 means unknown. The need is only an estimate, so it
// must not stop a restore.
func (c *Circle) MemoryWarning(ctx context.Context, tr *i18n.Translator, totalMemory int64) string {
	if totalMemory == 0 {
		return ""
	}
	if memoryFor(c.countPieces(ctx)*maxFilesPerPiece) <= totalMemory { // counting files takes many round trips
		return ""
	}
	files := c.countFiles(ctx)
	need := memoryFor(files)
	if need <= totalMemory {
		return ""
	}
	return tr.Translate("rebuild.memory", "n", files, "need", tr.FormatBytes(need), "memory", tr.FormatBytes(totalMemory))
}

func memoryFor(files int64) int64 { return baseMemoryBytes + files*memoryBytesPerFile }

// countPieces returns the number of pieces in all lists that it can open.
func (c *Circle) countPieces(ctx context.Context) int64 {
	var pieces atomic.Int64
	var counts errgroup.Group
	counts.SetLimit(parallelCounts)
	for id := range c.lists.Index.Spaces {
		counts.Go(func() error {
			list, err := c.lists.OpenState(ctx, id)
			if err == nil {
				pieces.Add(int64(list.PieceCount()))
			}
			return err
		})
	}
	_ = counts.Wait() // the restore reports damage
	return pieces.Load()
}

// countFiles reads only a few pieces of each list. It omits the lists that it cannot read.
func (c *Circle) countFiles(ctx context.Context) int64 {
	var files atomic.Int64
	var counts errgroup.Group
	counts.SetLimit(parallelCounts)
	for id := range c.lists.Index.Spaces {
		counts.Go(func() error {
			return c.lists.View(ctx, id, func(r kv.Reader) error {
				files.Add(catalog.View{Reader: r}.Stats().FileCount)
				return nil
			})
		})
	}
	_ = counts.Wait() // the restore reports damage
	return files.Load()
}
