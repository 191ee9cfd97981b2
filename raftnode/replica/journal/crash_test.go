package journal

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"redhen/provision/testtier"
	"redhen/provision/wire"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// journalModel tracks which writes a journal has confirmed, for comparison after a crash.
type journalModel struct {
	nextSeq     uint64
	confirmed   []uint64        // unresolved writes, in order
	resolved    map[uint64]bool // may reappear after a crash
	unconfirmed map[uint64]bool // rejected or interrupted; may exist after a power cut
}

func newJournalModel() *journalModel {
	return &journalModel{nextSeq: 1, resolved: map[uint64]bool{}, unconfirmed: map[uint64]bool{}}
}

// runRandomOps performs n random appends and resolves on j. It stops at the first error.
func (m *journalModel) runRandomOps(j *Journal, rng *rand.Rand, n int) error {
	for range n {
		if rng.IntN(3) == 0 && len(m.confirmed) > 0 {
			i := rng.IntN(len(m.confirmed))
			if rng.IntN(5) == 0 {
				i = 0
			}
			n := m.confirmed[i]
			m.confirmed = slices.Delete(m.confirmed, i, i+1)
			m.resolved[n] = true
			if err := j.Resolve(testWriteID(n)); err != nil {
				return err
			}
			continue
		}
		var ns []uint64
		for range 1 + rng.IntN(40) {
			ns = append(ns, m.nextSeq)
			m.unconfirmed[m.nextSeq] = true
			m.nextSeq++
		}
		if err := j.Append(testWrites(ns...)...); err != nil {
			return err
		}
		for _, n := range ns {
			delete(m.unconfirmed, n)
		}
		m.confirmed = append(m.confirmed, ns...)
	}
	return nil
}

// checkJournal compares a reopened journal with the model, and then updates the model to the
// journal's contents.
func (m *journalModel) checkJournal(t *testing.T, j *Journal) {
	t.Helper()
	if j.WasRepaired() {
		t.Error("an honest disk is said to be damaged")
	}
	got := pendingSeqs(t, j)
	var confirmed []uint64
	for _, n := range got {
		switch {
		case m.resolved[n], m.unconfirmed[n]:
			m.unconfirmed[n] = true
			delete(m.resolved, n)
		default:
			confirmed = append(confirmed, n)
		}
	}
	if !slices.Equal(confirmed, m.confirmed) {
		t.Errorf("pending %v, confirmed %v", confirmed, m.confirmed)
	}
	if !slices.IsSorted(got) {
		t.Errorf("out of order: %v", got)
	}
	m.confirmed = got
	for _, n := range got {
		delete(m.unconfirmed, n)
	}
	m.unconfirmed = map[uint64]bool{} // a write that is missing now must never appear
	maps.DeleteFunc(m.resolved, func(uint64, bool) bool { return true })
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// runPowerCutRounds runs rounds of random operations, each ended by a power cut, and checks the
// journal after each round.
func runPowerCutRounds(t *testing.T, seed uint64, rounds int) {
	rng := rand.New(rand.NewPCG(seed, 1))
	d, b := vfstest.New(seed), newJournalModel()
	must(t, d.MkdirAll("journal"))
	d.SetGarbageOnPowerCut(seed%2 == 0)
	for round := range rounds {
		d.CutPowerAtOperation(1 + rng.IntN(120))
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		if err == nil {
			b.checkJournal(t, j)
			err = b.runRandomOps(j, rng, 20)
		}
		if err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
			t.Fatalf("seed %d, round %d: %v", seed, round, err)
		}
		d.Restart()
		if j, err = Open(d, testCopyPaths(testJournalPath), discardLogger()); err != nil {
			t.Fatalf("seed %d, round %d: %v", seed, round, err)
		}
		b.checkJournal(t, j)
		if rng.IntN(2) == 0 {
			if err := b.runRandomOps(j, rng, 5); err != nil {
				t.Fatalf("seed %d, round %d: %v", seed, round, err)
			}
			must(t, j.Close())
		}
		if t.Failed() {
			t.Fatalf("seed %d, round %d: %v", seed, round, d)
		}
	}
}

// TestJournal_ConfirmedWritesSurvivePowerCuts checks that, after a power cut at any operation, all
// confirmed and unresolved writes are pending in their original order. It also checks that a write
// that was lost once never reappears.
func TestJournal_ConfirmedWritesSurvivePowerCuts(t *testing.T) {
	seeds := uint64(15)
	if !testtier.Long {
		seeds = 3
	}
	for seed := range seeds {
		runPowerCutRounds(t, seed, 8)
	}
}

// TestJournal_SurvivesPowerCutDuringRewrite checks that confirmed writes also survive a power cut
// while the file is being rewritten.
func TestJournal_SurvivesPowerCutDuringRewrite(t *testing.T) {
	testtier.LongOnly(t)
	for cut := 1; cut < 30; cut++ {
		d := vfstest.New(uint64(cut))
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		must(t, err)
		var want []uint64
		for n := range uint64(300) {
			must(t, j.Append(testWrite(n+1)))
			if n%7 == 0 {
				want = append(want, n+1)
			} else {
				must(t, j.Resolve(testWriteID(n+1)))
			}
		}
		j.file.initialSize = 0 // makes a rewrite due
		d.CutPowerAtOperation(cut)
		err = j.Append(testWrite(1000))
		if err == nil {
			want = append(want, 1000)
		}
		d.Restart()
		j = openTestJournal(t, d, testJournalPath)
		got := slices.DeleteFunc(pendingSeqs(t, j), func(n uint64) bool { return !slices.Contains(want, n) })
		if !slices.Equal(got, want) {
			t.Errorf("cut at %d: pending %v, want %v", cut, got, want)
		}
	}
}

func TestJournal_LosesWritesIfDiskIgnoresSyncs(t *testing.T) {
	lost := 0
	for seed := range uint64(20) {
		d := vfstest.New(seed)
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		must(t, err)
		must(t, j.Append(testWrite(1)))
		d.SetIgnoreSyncs(true)
		must(t, j.Append(testWrite(2)))
		d.Restart()
		if j, err = Open(d, testCopyPaths(testJournalPath), discardLogger()); err != nil || j.Len() != 2 {
			lost++
		}
	}
	if lost == 0 {
		t.Error("nothing was lost on a lying disk")
	}
}

// TestJournal_DiscardsBatchesAfterTornWrite simulates a power cut that loses one unsynced batch but
// keeps the next. The later batch was never confirmed, so it must be ignored, even after a write of
// the same length has been appended in place of the lost batch.
func TestJournal_DiscardsBatchesAfterTornWrite(t *testing.T) {
	d := vfstest.New(1)
	j := openTestJournal(t, d, testJournalPath)
	must(t, j.Append(testWrite(1)))
	hole := j.file.writeOffset
	for _, w := range testWrites(2, 3) { // the power fails before either is synced
		must(t, j.file.writeRecords([]record{{recordKindWrite, wire.MustMarshal(w)}}))
	}
	for _, path := range testCopyPaths(testJournalPath) {
		must(t, d.CorruptFile(path, func(b []byte) { clear(b[hole : hole+blockSize]) }))
	}

	j = openTestJournal(t, d, testJournalPath)
	checkPending(t, j, 1)
	must(t, j.Append(testWrite(4)))
	checkPending(t, openTestJournal(t, d, testJournalPath), 1, 4)
}

func TestJournal_StopsAfterAnyIOError(t *testing.T) {
	for n := 1; n < 50; n++ {
		d, b := vfstest.New(uint64(n)), newJournalModel()
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		must(t, err)
		d.FailAtOperation(n, syscall.EIO)
		rng := rand.New(rand.NewPCG(uint64(n), 2))
		failed := 0
		for range 50 {
			if err := b.runRandomOps(j, rng, 1); err != nil {
				if failed++; !errors.Is(err, ErrStopped) {
					t.Errorf("operation %d: %v", n, err)
				}
			}
		}
		if failed == 0 {
			t.Errorf("operation %d: nothing failed", n)
		}
		d.Restart()
		b.checkJournal(t, openTestJournal(t, d, testJournalPath))
	}
}

func TestJournal_FullDiskRejectsWritesWithoutLoss(t *testing.T) {
	step := int64(vfstest.SectorSize)
	if !testtier.Long {
		step *= 9
	}
	for freeBytes := int64(0); freeBytes < 40*vfstest.SectorSize; freeBytes += step {
		d, b := vfstest.New(uint64(freeBytes)), newJournalModel()
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		must(t, err)
		rng := rand.New(rand.NewPCG(uint64(freeBytes), 3))
		must(t, b.runRandomOps(j, rng, 3))
		d.SetCapacity(d.UsedBytes() + freeBytes)
		refused := 0
		for range 120 {
			if err := b.runRandomOps(j, rng, 1); err != nil {
				if refused++; !errors.Is(err, ErrDiskFull) {
					t.Fatalf("%d bytes of room: %v", freeBytes, err)
				}
			}
		}
		if refused == 0 {
			t.Errorf("%d bytes of room: never full", freeBytes)
		}
		b.unconfirmed = map[uint64]bool{} // rejected writes must not appear after a restart
		d.SetCapacity(1)
		j = openTestJournal(t, d, testJournalPath)
		b.checkJournal(t, j)
		if err := j.Append(testWrite(b.nextSeq)); err != nil && !errors.Is(err, ErrDiskFull) {
			t.Errorf("%d bytes of room: after the restart: %v", freeBytes, err)
		}
		d.SetCapacity(0)
		must(t, b.runRandomOps(j, rng, 10))
		b.unconfirmed = map[uint64]bool{}
		b.checkJournal(t, openTestJournal(t, d, testJournalPath))
	}
}

// TestOpen_DetectsCorruption flips the same bit of confirmed data in all copies. Open must either
// report damage or lose nothing.
func TestOpen_DetectsCorruption(t *testing.T) {
	testtier.LongOnly(t)
	d := vfstest.New(1)
	j := openTestJournal(t, d, testJournalPath)
	for n := range uint64(4) {
		must(t, j.Append(testWrites(10*n+1, 10*n+2)...))
	}
	end := j.file.writeOffset
	must(t, j.Close())
	damaged := 0
	for at := int64(0); at < end; at += 19 {
		d := d.Clone(uint64(at))
		for _, path := range testCopyPaths(testJournalPath) {
			must(t, d.FlipBit(path, at, uint(at)))
		}
		before := readFirstCopy(t, d)
		j, err := Open(d, testCopyPaths(testJournalPath), discardLogger())
		switch {
		case errors.Is(err, ErrDamaged):
			damaged++
			if !bytes.Equal(before, readFirstCopy(t, d)) {
				t.Errorf("byte %d: the damaged file was changed", at)
			}
		case err != nil:
			t.Errorf("byte %d: %v", at, err)
		case j.Len() < 8:
			t.Errorf("byte %d: %d writes, and no word of it", at, j.Len())
		}
	}
	if damaged < 20 {
		t.Errorf("damage was found %d times only", damaged)
	}
	for name, b := range map[string][]byte{"empty": {}, "nonsense": []byte(strings.Repeat("x", 5000))} {
		path := filepath.Join(t.TempDir(), "space.db")
		must(t, os.WriteFile(path, b, 0o600))
		if _, err := Open(vfs.OS{}, testCopyPaths(path), discardLogger()); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s file: %v", name, err)
		}
	}
}

func readFirstCopy(t *testing.T, d *vfstest.Disk) []byte {
	t.Helper()
	f, err := d.OpenFile(testJournalPath, os.O_RDONLY)
	must(t, err)
	defer f.Close()
	size, err := f.Size()
	must(t, err)
	b := make([]byte, size)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		t.Fatal(err)
	}
	return b
}

// TestKillNine starts a child process that appends writes and prints each confirmed one. It kills
// the child and checks that all confirmed writes survive.
func TestKillNine(t *testing.T) {
	const key = "REDHEN_JOURNAL_UNDER_TEST"
	if path := os.Getenv(key); path != "" {
		appendForever(path)
	}
	path := filepath.Join(t.TempDir(), testJournalPath)
	for round := range 3 {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestKillNine$")
		cmd.Env = append(os.Environ(), key+"="+path)
		out, err := cmd.StdoutPipe()
		must(t, err)
		must(t, cmd.Start())
		var last uint64
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if last, err = strconv.ParseUint(lines.Text(), 10, 64); err != nil {
				t.Fatal(err)
			}
			if last%uint64(50+round) == 49 {
				must(t, cmd.Process.Kill())
			}
		}
		cmd.Wait()
		j, err := Open(vfs.OS{}, testCopyPaths(path), discardLogger())
		must(t, err)
		got := pendingSeqs(t, j)
		if uint64(len(got)) < last || got[last-1] != last {
			t.Fatalf("%d writes, %d were confirmed", len(got), last)
		}
		must(t, j.Close())
	}
}

// appendForever appends one write after another and prints the sequence number of each confirmed
// write.
func appendForever(path string) {
	j, err := Open(vfs.OS{}, testCopyPaths(path), discardLogger())
	if err != nil {
		panic(err)
	}
	for n := uint64(j.Len()) + 1; ; n++ {
		if err := j.Append(testWrite(n)); err != nil {
			panic(err)
		}
		fmt.Println(n)
	}
}
