package raftnode_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"redhen/appliance/health/status"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// fullDisksEnv is a run of [TestRandomFullDisks].
type fullDisksEnv struct {
	*testEnv
	files []*uploadedFile
}

// uploadedFile is an acknowledged file of one chunk.
type uploadedFile struct {
	name      string
	data      []byte
	box       *raftnodetest.Box
	isDeleted bool
}

// TestRandomFullDisks has users upload, rename and delete files in a circle whose disks are unequal
// and nearly full, while boxes restart and links fail. Whenever the circle has come to rest, it
// must be silent, and every box's status must agree with the disks, even after the loss of a box.
// When there is room again, every file must arrive.
func TestRandomFullDisks(t *testing.T) {
	forEachSeed(t, 6, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		w := &fullDisksEnv{testEnv: newTestEnv(t, ctx, seed, rand.NewPCG(seed, 55))}
		defer w.tearDown()
		w.setUp()
		mustSucceed(t, w.c.RaiseFormatLevel(ctx, 3))
		for range 3 {
			roomy := w.randomBox()
			for _, b := range w.c.AllBoxes() {
				b.SetFreeSpace(w.rng.Int64N(150_000))
			}
			roomy.SetFreeSpace(1 << 21)
			for range 2 {
				w.useFiles(roomy)
				w.injectRandomFault(fullDisksFaults, w.randomBox(), w.randomBox())
				time.Sleep(w.randomDuration(15 * time.Second))
				w.useFiles(roomy)
				w.healAll()
			}
			w.checkTrafficStops()
			w.checkStatusAgainstDisks(nil)
			w.checkLossOf(roomy)
		}
		w.checkEverythingArrives()
	})
}

var fullDisksFaults = []faultFunc{healNetwork, isolateOneBox, cutBothWays, (*testEnv).killBox, (*testEnv).cutPower, (*testEnv).stopGracefully}

// useFiles performs a few operations, mostly at the box that has room.
func (w *fullDisksEnv) useFiles(roomy *raftnodetest.Box) {
	for range 5 {
		ctx, cancel := context.WithTimeout(w.ctx, 40*time.Second)
		if len(w.files) > 0 && w.rng.IntN(3) == 0 {
			w.renameOrDelete(ctx, w.files[w.rng.IntN(len(w.files))])
		} else if w.rng.IntN(4) == 0 {
			w.upload(ctx, w.randomBox())
		} else {
			w.upload(ctx, roomy)
		}
		cancel()
	}
}

func (w *fullDisksEnv) upload(ctx context.Context, b *raftnodetest.Box) {
	w.opCount++
	size := 20_000 + w.rng.IntN(40_000) + w.rng.IntN(5)/4*chunk.MaxSize/4
	f := &uploadedFile{name: fmt.Sprint("f", w.opCount), data: randomBytes(byte(w.opCount), size), box: b}
	op, err := b.PreparePutFile(ctx, w.space, f.name, f.data)
	if err != nil || !b.ChunkStore.Has(chunk.Sum(f.data)) { // a write of forwarded content may fail and still take effect
		return
	}
	if _, _, err = b.Node.Space(w.space).Write(ctx, b.KeeperAccountID, op, 0); err != nil {
		w.Fatalf("write %s at %s: %v", f.name, b.Name, err)
	}
	w.files = append(w.files, f)
}

func (w *fullDisksEnv) renameOrDelete(ctx context.Context, f *uploadedFile) {
	if f.isDeleted {
		return
	}
	if w.rng.IntN(2) == 0 {
		out, _, err := f.box.Remove(ctx, w.space, f.name)
		f.isDeleted = err == nil && !out.Status.IsRejected()
	} else if out, _, err := f.box.Move(ctx, w.space, f.name, f.name+"x"); err == nil && !out.Status.IsRejected() {
		f.name += "x"
	}
}

// checkTrafficStops checks that a minute comes in which not even the smallest file is sent. A minute
// in which a box stores a file does not count, because garbage collection can make room at any time.
func (w *fullDisksEnv) checkTrafficStops() {
	time.Sleep(90 * time.Second)
	const maxMinutes = 3
	var sent int64
	for range maxMinutes {
		before, holders := streamBytes(w.c), w.holderCounts()
		time.Sleep(time.Minute)
		if sent = streamBytes(w.c) - before; slices.Equal(holders, w.holderCounts()) {
			break
		}
	}
	if sent >= 20_000*int64(len(w.c.AllBoxes())) {
		w.Errorf("%d bytes were sent in an idle minute", sent)
	}
}

// holderCounts returns the number of disks that have each file.
func (w *fullDisksEnv) holderCounts() (counts []int) {
	for _, f := range w.files {
		counts = append(counts, countHolders(w.c.AllBoxes(), f))
	}
	return counts
}

// voters returns the boxes that vote in the space, according to any running box that has it.
func (w *fullDisksEnv) voters() (voters []*raftnodetest.Box) {
	for _, b := range w.c.RunningBoxes() {
		if known := knownVoters(w.ctx, b, w.space); len(known) > 0 {
			return slices.DeleteFunc(w.c.AllBoxes(), func(o *raftnodetest.Box) bool { return !known[o.BoxKey.BoxID()] })
		}
	}
	return nil
}

func countHolders(boxes []*raftnodetest.Box, f *uploadedFile) (n int) {
	for _, b := range boxes {
		if hasChunkOnDisk(b, chunk.Sum(f.data)) {
			n++
		}
	}
	return n
}

// checkStatusAgainstDisks checks the backlog that each running box reports. It must cover every
// file that only one disk has, and no file that a majority has. lost is a box that is down, or nil.
func (w *fullDisksEnv) checkStatusAgainstDisks(lost *raftnodetest.Box) {
	voters := w.voters()
	running := slices.DeleteFunc(slices.Clone(voters), func(b *raftnodetest.Box) bool { return b == lost })
	atLeast, atMost := map[string]int64{}, map[string]int64{}
	for _, f := range w.files {
		if 2*countHolders(running, f) > len(voters) {
			continue
		}
		atMost[f.box.Name] += int64(len(f.data))
		if !f.isDeleted && countHolders(w.c.AllBoxes(), f) < 2 {
			atLeast[f.box.Name] += int64(len(f.data))
		}
		fitting := slices.DeleteFunc(slices.Clone(running), func(b *raftnodetest.Box) bool {
			return !hasChunkOnDisk(b, chunk.Sum(f.data)) && b.ChunkStore.AvailableBytes() < int64(len(f.data))
		})
		if lost == nil && !f.isDeleted && 2*len(fitting) > len(voters) {
			w.Errorf("%s waits at %s, although a majority has room", f.name, f.box.Name)
		}
	}
	for _, at := range w.c.RunningBoxes() {
		r, space := reportAt(w.T, w.ctx, at)
		reported := map[string]int64{}
		for _, b := range space.Backlogs {
			if reported[b.BoxName] = b.Bytes; b.IsStranded() != (lost != nil && lost.Name == b.BoxName) {
				w.Errorf("%s says that the backlog of %s is %s", at.Name, b.BoxName, b.State)
			}
		}
		for _, b := range w.c.AllBoxes() {
			if got := reported[b.Name]; got < atLeast[b.Name] || got > atMost[b.Name] {
				w.Errorf("%s reports %d bytes waiting at %s, but the disks say %d to %d", at.Name, got, b.Name, atLeast[b.Name], atMost[b.Name])
			}
		}
		if len(atLeast) > 0 && r.SafetyVerdict == status.VerdictSafe || lost != nil && atLeast[lost.Name] > 0 && r.SafetyVerdict != status.VerdictUnsafe {
			w.Errorf("%s says %q, although files are on one disk only: %v", at.Name, r.SummaryText, atLeast)
		}
	}
}

// checkLossOf checks the status while a box is down and after all others have restarted.
func (w *fullDisksEnv) checkLossOf(lost *raftnodetest.Box) {
	lost.Crash()
	time.Sleep(20 * time.Second)
	survivors := w.c.RunningBoxes()
	for _, b := range survivors {
		b.CutPower()
	}
	for _, b := range survivors {
		w.ensureRunning(b)
	}
	time.Sleep(20 * time.Second)
	w.checkStatusAgainstDisks(lost)
	w.healAll()
}

func (w *fullDisksEnv) checkEverythingArrives() {
	for _, b := range w.c.AllBoxes() {
		b.SetFreeSpace(1 << 30)
	}
	time.Sleep(2 * time.Minute)
	at := w.voters()[0]
	if r, space := reportAt(w.T, w.ctx, at); r.SafetyVerdict != status.VerdictSafe || len(space.Backlogs) > 0 {
		w.Errorf("with room everywhere, %s says %q", at.Name, r.SummaryText)
	}
	for _, f := range w.files {
		data, err := at.ReadFile(w.ctx, w.space, f.name)
		if f.isDeleted != (err != nil) || !f.isDeleted && !bytes.Equal(data, f.data) || f.isDeleted && !restoreContent(w.ctx, at, w.space, f.data) {
			w.Errorf("%s (deleted: %v) is wrong or missing at %s: %v", f.name, f.isDeleted, at.Name, err)
		}
	}
}
