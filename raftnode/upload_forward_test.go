package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

func TestUploadForwarding_FullBoxForwardsChunks(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.writeAndDelete("old", randomBytes(1, 3*smallFileSize))
		for name, tc := range map[string]struct {
			freeBytes int64
			data      []byte
		}{"byte": {-1, []byte("x")}, "chunk": {0, randomBytes(2, smallFileSize)}, "partly here": {chunk.MaxSize, randomBytes(3, 5*chunk.MaxSize)}} {
			w.ownerBox.SetFreeSpace(tc.freeBytes)
			if copies, err := w.uploadAndWrite(name, tc.data, 0); err != nil || copies != 2 {
				w.Fatalf("%s: kept in %d houses, %v", name, copies, err)
			}
			mustGet(w.T, w.ctx, w.ownerBox, w.space, name, tc.data)
		}
		w.checkChunkHolders(randomBytes(3, 5*chunk.MaxSize)[4*chunk.MaxSize:], "b c")
		w.checkTrash("old")
		w.ownerBox.SetFreeSpace(9 * chunk.MaxSize)
		w.waitForCompleteReplicas()
	})
}

// callbackReader is an empty [io.Reader] that waits a second and calls the function when it is
// read. Inside an [io.MultiReader], it runs code in the middle of an upload.
type callbackReader func()

func (r callbackReader) Read([]byte) (int, error) {
	time.Sleep(time.Second)
	r()
	return 0, io.EOF
}

// uploadTwoChunks uploads two chunks at box a and calls between after the first.
func (f freeSpaceFixture) uploadTwoChunks(between callbackReader) error {
	r := io.MultiReader(bytes.NewReader(randomBytes(8, chunk.MaxSize)), between, bytes.NewReader(randomBytes(9, smallFileSize)))
	_, err := f.ownerBox.Node.Space(f.space).UploadAsAuthor(f.ctx, f.ownerBox.KeeperAccountID, r, 0)
	return err
}

func TestImmediateGC_KeepsForwardedChunks(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.writeAndDelete("old", randomBytes(1, smallFileSize))
		w.ownerBox.SetFreeSpace(-smallFileSize)
		w.circle.Box("b").SetFreeSpace(2 * chunk.MaxSize)
		w.circle.Box("c").SetFreeSpace(2 * chunk.MaxSize)
		w.must(w.uploadTwoChunks(w.emptyTrash))
		w.checkChunkHolders(randomBytes(1, smallFileSize), "")
		w.checkChunkHolders(randomBytes(8, chunk.MaxSize), "b c")
	})
}

func TestUploadForwarding_FetchesChunksBackWhenPeersFillUp(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.writeAndDelete("old", randomBytes(1, 2*chunk.MaxSize))
		w.ownerBox.SetFreeSpace(0)
		w.must(w.uploadTwoChunks(w.fillAllDisks))
		w.checkChunkHolders(randomBytes(8, chunk.MaxSize), "a b c")
	})
}

func TestUploadForwarding_FailedUploadIsRemovedFromPeers(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.writeAndDelete("too little", randomBytes(1, smallFileSize))
		w.ownerBox.SetFreeSpace(0)
		if err := w.uploadTwoChunks(w.fillAllDisks); !errors.Is(err, chunk.ErrDiskFull) {
			w.Errorf("without room anywhere: %v", err)
		}
		time.Sleep(5 * time.Second)
		w.checkChunkHolders(randomBytes(8, chunk.MaxSize), "")
		w.checkTrash("too little")
	})
}

func TestUploadForwarding_NotAcknowledgedAsLocallyDurable(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.ownerBox.SetFreeSpace(0)
		op, err := w.ownerBox.PreparePutFile(w.ctx, w.space, "new", randomBytes(1, smallFileSize))
		w.must(err)
		w.circle.Box("c").Crash()
		if _, copies, err := w.ownerBox.Node.Space(w.space).Write(w.ctx, w.ownerBox.KeeperAccountID, op, 0); err == nil || copies != 0 {
			w.Errorf("kept in %d houses, %v", copies, err)
		}
		w.ownerBox.SetFreeSpace(smallFileSize) // with room at a, the write must commit without the crashed box c, which may never return
		time.Sleep(time.Minute)
		mustGet(w.T, w.ctx, w.circle.Box("b"), w.space, "new", randomBytes(1, smallFileSize))
	})
}

func TestUpload_SizeIsCheckedInAdvance(t *testing.T) {
	withFreeSpaceFixture(t, "a b c", func(w freeSpaceFixture) {
		w.writeAndDelete("old", randomBytes(1, 2*chunk.MaxSize))
		mustPut(w.T, w.ctx, w.ownerBox, w.space, "there", randomBytes(2, 2*chunk.MaxSize+9))
		w.waitForCompleteReplicas()
		fits := func(what string, size int64, want error) {
			if err := w.ownerBox.Node.Space(w.space).CheckUploadFits(w.ctx, w.ownerBox.KeeperAccountID, size); !errors.Is(err, want) {
				w.Errorf("%s: %v, want %v", what, err, want)
			}
		}
		w.fillAllDisks()
		fits("in the place of removed files", chunk.MaxSize+1, nil)
		fits("more than those", 2*chunk.MaxSize+1, chunk.ErrDiskFull)
		fits("perhaps the same again", 2*chunk.MaxSize+9, nil)
		w.circle.Box("b").SetFreeSpace(20e9)
		fits("at one other house", 10e9, chunk.ErrDiskFull)
		w.circle.Box("c").SetFreeSpace(10e9)
		fits("at two", 10e9, nil)
		if got := w.ownerBox.Node.Space(w.space).RemoteFreeBytes(w.ctx); got != 10e9 {
			w.Errorf("free elsewhere: %d", got)
		}
		w.checkTrash("old")
	})
}

func TestCommand_TimesOutWithoutQuorum(t *testing.T) {
	withFreeSpaceFixture(t, "a b", func(w freeSpaceFixture) {
		w.circle.Box("b").Crash()
		ctx, end := context.WithCancel(context.Background())
		defer time.AfterFunc(time.Minute, end).Stop()
		if _, err := w.ownerBox.Node.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{}}); !errors.Is(err, raftnode.ErrPartitioned) || ctx.Err() != nil {
			w.Errorf("%v; the caller: %v", err, ctx.Err())
		}
	})
}

func TestUploadForwarding_WorksWithLevel1Peers(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		w := freeSpaceFixture{t, ctx, c, c.Box("a"), createSpace(t, ctx, c, 3)}
		waitUntilAllVote(t, ctx, c.AllBoxes(), w.space) // while a is the only outgoing voter, b and c are no majority
		w.ownerBox.SetFreeSpace(0)
		w.checkWriteFits(randomBytes(1, smallFileSize), smallFileSize)
		if err := w.ownerBox.Node.Space(w.space).CheckUploadFits(ctx, w.ownerBox.KeeperAccountID, 10e9); !errors.Is(err, raftnode.ErrOutdatedBox) {
			t.Errorf("very much, for boxes that do not tell their room: %v", err)
		}
	})
}
