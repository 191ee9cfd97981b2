package raftnode_test

import (
	"bytes"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/storage/chunk"
)

// TestJournal_ReplayedWriteResolvesWithoutItsChunks covers a write that was resolved long ago and
// reappears in the journal after a power cut, because the journal removes writes lazily. Its file
// has since been deleted and its chunks have been collected. The write must still resolve, and the
// file must not come back.
func TestJournal_ReplayedWriteResolvesWithoutItsChunks(t *testing.T) {
	testtier.LongOnly(t)
	withGCScenario(t, 78, func(w *gcScenario) {
		c := w.circle.Box("c")
		file := filepath.Join(c.Dir(), "journal", w.replicatedSpace.String()+".db")
		second := filepath.Join(c.Dir(), "shards", w.replicatedSpace.String()+".journal")
		third := filepath.Join(c.Dir(), "chunks", w.replicatedSpace.String()+".journal")
		w.circle.Network.Partition([]ident.BoxID{c.BoxKey.BoxID()})
		time.Sleep(time.Minute)
		if _, copies, err := c.PutFile(w.ctx, w.replicatedSpace, "f0", fileContent(2)); err != nil || copies != 1 {
			w.Fatalf("kept in %d houses, %v", copies, err)
		}
		var before []byte
		onDisk := func(fn func([]byte)) {
			if err := errors.Join(c.Disk.CorruptFile(file, fn), c.Disk.CorruptFile(second, fn), c.Disk.CorruptFile(third, fn)); err != nil {
				w.Fatal(err)
			}
		}
		onDisk(func(b []byte) { before = bytes.Clone(b) })
		w.circle.Network.Heal()
		w.waitUntilIdle()
		w.checkAllGarbageCollected()
		if h := chunk.Sum(fileContent(2)[:40_000]); hasChunkOnDisk(c, h) {
			w.Fatal("its bytes are no garbage yet: this would prove nothing")
		}
		c.Crash()
		onDisk(func(b []byte) { clear(b[copy(b, before):]) })
		if err := c.Start(); err != nil {
			w.Fatal(err)
		}
		w.waitUntilIdle()
		if _, err := c.Stat(w.ctx, w.replicatedSpace, "f0"); err == nil {
			w.Error("what was removed is there again")
		}
	})
}
