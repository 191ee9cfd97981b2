package chunk

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/raftnode/storage/vfs/vfstest"
)

// storeModel tracks the chunks and leases that a store has confirmed, for comparison after a crash.
type storeModel struct {
	chunks    map[Hash][]byte // stored and not removed since
	leases    map[Hash]int64
	attempted map[Hash][]byte // every chunk for which Put was ever called
}

func newStoreModel() *storeModel {
	return &storeModel{chunks: map[Hash][]byte{}, leases: map[Hash]int64{}, attempted: map[Hash][]byte{}}
}

func simulatedDiskConfig(d *vfstest.Disk, c *fakeClock) Config {
	return Config{FS: d, Dir: "chunks", Now: c.now, Logger: slog.New(slog.DiscardHandler)}
}

// runRandomOps performs n random operations on s and records them in the model. It stops at the
// first error.
func (m *storeModel) runRandomOps(s *Store, rng *rand.Rand, n int) error {
	for range n {
		var err error
		switch rng.IntN(10) {
		case 0, 1:
			err = m.leaseRandom(s, rng)
		case 2:
			err = m.removeRandom(s, rng)
		default:
			err = m.putRandom(s, rng)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// randomContent returns random chunk contents from a small set, so that contents often repeat. The
// contents span a few sectors at most.
func randomContent(rng *rand.Rand) []byte {
	return bytes.Repeat([]byte{byte(rng.IntN(30))}, 1+100*rng.IntN(30))
}

func (m *storeModel) putRandom(s *Store, rng *rand.Rand) error {
	b := randomContent(rng)
	h := Sum(b)
	m.attempted[h] = b
	if _, err := s.Put(b); err != nil {
		return err
	}
	m.chunks[h] = b
	return nil
}

func (m *storeModel) removeRandom(s *Store, rng *rand.Rand) error {
	hs := slices.SortedFunc(maps.Keys(m.chunks), Hash.Compare)
	if len(hs) == 0 {
		return nil
	}
	h := hs[rng.IntN(len(hs))]
	if m.leases[h] > 0 {
		if err := markAndRemove(s, h); !errors.Is(err, ErrLeased) {
			return fmt.Errorf("removed a leased chunk: %w", err)
		}
		return nil
	}
	delete(m.chunks, h)
	return markAndRemove(s, h)
}

func (m *storeModel) leaseRandom(s *Store, rng *rand.Rand) error {
	hs := []Hash{Sum(randomContent(rng)), Sum(randomContent(rng))}
	have, err := s.Lease(hs, 1000)
	if err != nil {
		return err
	}
	for i, h := range hs {
		m.leases[h] = 1000
		if have[i] {
			m.chunks[h] = m.attempted[h]
		}
	}
	return nil
}

// checkStore compares the contents of the disk with the model.
func (m *storeModel) checkStore(t *testing.T, d *vfstest.Disk, s *Store) {
	t.Helper()
	for h, want := range m.chunks {
		if got, err := s.Get(h); err != nil || !bytes.Equal(got, want) {
			t.Errorf("confirmed chunk of %d bytes: got %d, %v", len(want), len(got), err)
		}
	}
	for h := range m.leases {
		if !s.IsLeased(h) {
			t.Errorf("confirmed lease of %v is lost", h)
		}
	}
	n := 0
	for h := range s.All() {
		n++
		if got, err := s.Get(h); err != nil || !bytes.Equal(got, m.attempted[h]) {
			t.Errorf("%v: got %d bytes, %v", h, len(got), err)
		}
	}
	if got, _ := s.Usage(); got != n {
		t.Errorf("usage says %d chunks, want %d", got, n)
	}
	for i := range 256 {
		names, _ := d.ReadDir(path.Join("chunks", fmt.Sprintf("%02x", i)))
		if slices.ContainsFunc(names, func(s string) bool { return strings.HasSuffix(s, statedir.SuffixNew) }) {
			t.Errorf("left behind: %v", names)
		}
	}
}

// runPowerCutRounds runs rounds of random operations, each ended by a power cut at a random point,
// and checks the store after each round.
func runPowerCutRounds(t *testing.T, seed uint64, rounds int) {
	rng := rand.New(rand.NewPCG(seed, 1))
	d, p, c := vfstest.New(seed), newStoreModel(), &fakeClock{1}
	d.SetGarbageOnPowerCut(seed%2 == 0)
	if err := d.MkdirAll("chunks"); err != nil {
		t.Fatal(err)
	}
	for round := range rounds {
		d.CutPowerAtOperation(1 + rng.IntN(120))
		s, err := Open(simulatedDiskConfig(d, c))
		if err == nil {
			err = p.runRandomOps(s, rng, 40)
		}
		if err != nil && !errors.Is(err, vfstest.ErrPowerCut) {
			t.Fatalf("seed %d, round %d: %v", seed, round, err)
		}
		d.Restart()
		s, err = Open(simulatedDiskConfig(d, c))
		if err != nil {
			t.Fatalf("seed %d, round %d: %v", seed, round, err)
		}
		p.checkStore(t, d, s)
		if t.Failed() {
			t.Fatalf("seed %d, round %d: %v", seed, round, d)
		}
	}
}

// TestStore_ChunksAndLeasesSurvivePowerCuts checks that confirmed chunks and leases survive
// repeated power cuts at any operation, and that the store never returns data that was not stored.
func TestStore_ChunksAndLeasesSurvivePowerCuts(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range uint64(60) {
		runPowerCutRounds(t, seed, 5)
	}
}

// TestStore_LosesChunksIfDiskIgnoresSyncs checks that the crash test above would detect a disk that
// ignores syncs.
func TestStore_LosesChunksIfDiskIgnoresSyncs(t *testing.T) {
	d, c := vfstest.New(1), &fakeClock{1}
	d.SetIgnoreSyncs(true)
	lost := 0
	for i := range 20 {
		s, err := Open(simulatedDiskConfig(d, c))
		if err != nil {
			t.Fatal(err)
		}
		h := mustPut(t, s, []byte{byte(i)})
		d.Restart()
		if s, err = Open(simulatedDiskConfig(d, c)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Get(h); err != nil {
			lost++
		}
	}
	if lost == 0 {
		t.Error("nothing was lost on a lying disk")
	}
}

func TestStore_FullDiskRejectsWritesWithoutLoss(t *testing.T) {
	for freeBytes := int64(0); freeBytes <= 12*vfstest.SectorSize; freeBytes += vfstest.SectorSize {
		d, c := vfstest.New(uint64(freeBytes)), &fakeClock{1}
		s, err := Open(simulatedDiskConfig(d, c))
		if err != nil {
			t.Fatal(err)
		}
		kept := mustPut(t, s, []byte("kept"))
		d.SetCapacity(d.UsedBytes() + freeBytes)
		refused := 0
		for i := range 8 {
			if _, err := s.Put(bytes.Repeat([]byte{byte(i)}, 3*vfstest.SectorSize)); err != nil {
				if !errors.Is(err, ErrDiskFull) || !errors.Is(err, syscall.ENOSPC) {
					t.Fatalf("%d bytes of room: %v", freeBytes, err)
				}
				refused++
			}
		}
		if n, _ := s.Usage(); n != 1+8-refused || refused < 3 {
			t.Errorf("%d bytes of room: %d chunks are here, %d were refused", freeBytes, n, refused)
		}
		if _, err := s.Lease(distinctHashes(200), 1000); freeBytes < 8*vfstest.SectorSize && refused == 8 && !errors.Is(err, ErrDiskFull) {
			t.Errorf("%d bytes of room: lease: %v", freeBytes, err)
		}
		d.SetCapacity(d.UsedBytes())
		if s, err = Open(simulatedDiskConfig(d, c)); err != nil {
			t.Fatalf("open on a full disk: %v", err)
		}
		if _, err := s.Get(kept); err != nil {
			t.Errorf("read from a full disk: %v", err)
		}
		d.SetCapacity(0)
		mustPut(t, s, []byte("room again"))
		mustLease(t, s, 1000, distinctHashes(200)...) // more than one block of records
	}
}

func distinctHashes(n int) (hs []Hash) {
	for i := range n {
		hs = append(hs, Sum(fmt.Append(nil, i)))
	}
	return hs
}

// TestStore_SurvivesIOErrorAtAnyOperation checks that an operation that fails with an I/O error
// confirms nothing and destroys nothing.
func TestStore_SurvivesIOErrorAtAnyOperation(t *testing.T) {
	for n := 1; n < 60; n++ {
		d, c, p := vfstest.New(uint64(n)), &fakeClock{1}, newStoreModel()
		s, err := Open(simulatedDiskConfig(d, c))
		if err != nil {
			t.Fatal(err)
		}
		rng := rand.New(rand.NewPCG(uint64(n), 2))
		d.FailAtOperation(n, syscall.EIO)
		for range 40 {
			if err := p.runRandomOps(s, rng, 1); err != nil && !errors.Is(err, syscall.EIO) && !errors.Is(err, ErrStopped) {
				t.Fatalf("operation %d: %v", n, err)
			}
		}
		d.Restart()
		if s, err = Open(simulatedDiskConfig(d, c)); err != nil {
			t.Fatalf("operation %d: %v", n, err)
		}
		p.checkStore(t, d, s)
	}
}

func TestGet_DetectsEveryBitFlip(t *testing.T) {
	d, c := vfstest.New(3), &fakeClock{1}
	s, err := Open(simulatedDiskConfig(d, c))
	if err != nil {
		t.Fatal(err)
	}
	b := []byte("sixteen bytes ok")
	for bit := range 8 * len(b) {
		h := mustPut(t, s, b)
		if err := d.FlipBit(s.prefixDirOf(h).chunkPath(h), int64(bit/8), uint(bit%8)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Get(h); !errors.Is(err, ErrDamaged) {
			t.Fatalf("bit %d: %v", bit, err)
		}
		if _, err := d.OpenFile(s.prefixDirOf(h).chunkPath(h), 0); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("bit %d: still in its place: %v", bit, err)
		}
	}
}
