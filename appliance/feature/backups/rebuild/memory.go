package rebuild

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
)

const (
	// A running box has a record in memory for each file that it has yet to fetch. A million files need
	// about 640 MiB.
	baseMemoryBytes    = 68 << 20
	memoryBytesPerFile = 600
	parallelCounts     = 8
	// maxFilesPerPiece is an upper bound for the average over a list, which is usually about 80. A keyed
	// hash decides where a piece ends, so a single piece can describe more files.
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
	return c.sumOverLists(func(id ident.ShardID) (int64, error) {
		list, err := c.lists.OpenState(ctx, id)
		if err != nil {
			return 0, err
		}
		return int64(list.PieceCount()), nil
	})
}

// countFiles reads only a few pieces of each list. It omits the lists that it cannot read.
func (c *Circle) countFiles(ctx context.Context) int64 {
	return c.sumOverLists(func(id ident.ShardID) (files int64, err error) {
		err = c.lists.View(ctx, id, func(r kv.Reader) error {
			files = catalog.View{Reader: r}.Stats().FileCount
			return nil
		})
		return files, err
	})
}

// sumOverLists calls count concurrently for the list of each space, and adds up the successful results.
func (c *Circle) sumOverLists(count func(ident.ShardID) (int64, error)) int64 {
	var sum atomic.Int64
	var counts errgroup.Group
	counts.SetLimit(parallelCounts)
	for id := range c.lists.Index.Spaces {
		counts.Go(func() error {
			n, err := count(id)
			if err == nil {
				sum.Add(n)
			}
			return err
		})
	}
	_ = counts.Wait() // the restore reports damage
	return sum.Load()
}
