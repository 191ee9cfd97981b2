package chunksync

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/storage/chunk"
)

// fileFixture is a test environment in which Bert's box offers a file.
type fileFixture struct {
	*testEnv
	data     []byte
	src, dst string
}

func withOfferedFile(t *testing.T, size int, fn func(t *testing.T, n *fileFixture)) {
	t.Helper()
	dir := t.TempDir()
	runWithBoxes(t, []ident.BoxID{annaBox, bertBox}, func(t *testing.T, b *testEnv) {
		n := &fileFixture{testEnv: b, src: filepath.Join(dir, "src"), dst: filepath.Join(dir, "dst")}
		n.data = bytes.Repeat([]byte("redhen"), size/6+1)[:size]
		n.writeFile(n.src, n.data)
		b.syncers[bertBox].OfferFile("nest", n.src)
		fn(t, n)
	})
}

func (f *fileFixture) writeFile(path string, b []byte) {
	f.t.Helper()
	if err := os.WriteFile(path, b, 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fileFixture) fetchFile() error {
	return f.syncers[annaBox].FetchFile(f.t.Context(), bertBox, "nest", f.dst, int64(len(f.data)), sha256.Sum256(f.data))
}

// assertDownloaded fails the test unless dst has the content of the offered file.
func (f *fileFixture) assertDownloaded(t *testing.T) {
	t.Helper()
	if got, err := os.ReadFile(f.dst); err != nil || !bytes.Equal(got, f.data) {
		t.Errorf("dst has %d of %d bytes, or other ones (%v)", len(got), len(f.data), err)
	}
}

func (f *fileFixture) bytesSent() int64 { return f.Traffic(bertBox, annaBox).StreamBytes }

func TestFetchFile(t *testing.T) {
	for _, size := range []int{0, 1, progressBlockSize, 3*progressBlockSize + 5, 5 << 20} {
		withOfferedFile(t, size, func(t *testing.T, n *fileFixture) {
			if err := n.fetchFile(); err != nil {
				t.Fatal(err)
			}
			n.assertDownloaded(t)
			before := n.bytesSent()
			if err := n.fetchFile(); err != nil || n.bytesSent() != before {
				t.Errorf("a complete file was fetched again: %d bytes, %v", n.bytesSent()-before, err)
			}
		})
	}
}

func TestFetchFile_ResumesAfterOutage(t *testing.T) {
	withOfferedFile(t, 5<<20, func(t *testing.T, n *fileFixture) {
		n.SetUploadRate(bertBox, 1<<20)
		for i := range time.Duration(3) {
			time.AfterFunc((2*i+1)*time.Second, func() { n.CutLink(annaBox, bertBox) })
			time.AfterFunc((2*i+2)*time.Second, n.Heal)
		}
		if err := n.fetchFile(); err != nil {
			t.Fatal(err)
		}
		n.assertDownloaded(t)
		if n.bytesSent() > 9<<20 { // the data in flight at each of the three outages is sent again
			t.Errorf("%d bytes were sent for %d", n.bytesSent(), len(n.data))
		}
	})
}

func TestFetchFile_ResumesPartialFile(t *testing.T) {
	withOfferedFile(t, 1<<20, func(t *testing.T, n *fileFixture) {
		n.writeFile(n.dst, n.data[:1_000_000])
		if err := n.fetchFile(); err != nil {
			t.Fatal(err)
		}
		n.assertDownloaded(t)
		if n.bytesSent() > 50_000 {
			t.Errorf("%d bytes were sent for the last 48,576", n.bytesSent())
		}
	})
}

func TestFetchFile_KeepsPartialFileAfterError(t *testing.T) {
	withOfferedFile(t, 4<<20, func(t *testing.T, n *fileFixture) {
		n.SetUploadRate(bertBox, 1<<20)
		time.AfterFunc(2*time.Second, func() { n.CutLink(annaBox, bertBox) })
		if err := n.fetchFile(); !errors.Is(err, transport.ErrUnreachable) {
			t.Errorf("got %v, want ErrUnreachable", err)
		}
		info, err := os.Stat(n.dst)
		if err != nil || info.Size() < 1<<20 {
			t.Fatalf("after 2 s at 1 MiB/s: %v, %v", info.Size(), err)
		}
		n.Heal()
		if err := n.fetchFile(); err != nil {
			t.Fatal(err)
		}
		n.assertDownloaded(t)
	})
}

// TestFetchFile_RestartsIfPartialFileIsCorrupt checks that a download restarts if the existing part
// is from an older file or was corrupted by a crash.
func TestFetchFile_RestartsIfPartialFileIsCorrupt(t *testing.T) {
	for name, part := range map[string][]byte{
		"other bytes": make([]byte, 500_000),
		"whole":       make([]byte, 1<<20),
		"too long":    make([]byte, 2<<20),
	} {
		t.Run(name, func(t *testing.T) {
			withOfferedFile(t, 1<<20, func(t *testing.T, n *fileFixture) {
				n.writeFile(n.dst, part)
				if err := n.fetchFile(); err != nil {
					t.Fatal(err)
				}
				n.assertDownloaded(t)
			})
		})
	}
}

func TestFetchFile_RejectsWrongContent(t *testing.T) {
	withOfferedFile(t, 1<<20, func(t *testing.T, n *fileFixture) {
		other := bytes.Clone(n.data)
		other[77] ^= 1
		for name, b := range map[string][]byte{"same size": other, "longer": append(other, 1), "shorter": other[1:]} {
			n.writeFile(n.src, b)
			if err := n.fetchFile(); !errors.Is(err, ErrContentMismatch) {
				t.Errorf("%s: got %v, want ErrContent", name, err)
			}
		}
		n.writeFile(n.src, other)
		os.Remove(n.dst)
		n.fetchFile()
		if _, err := os.Stat(n.dst); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("wrong bytes were left under the name: %v", err)
		}
	})
}

func TestFetchFile_FailsIfNotOffered(t *testing.T) {
	withOfferedFile(t, 1<<20, func(t *testing.T, n *fileFixture) {
		n.syncers[bertBox].StopOfferingFile("nest")
		begin := time.Now()
		if err := n.fetchFile(); !errors.Is(err, ErrFileNotOffered) || time.Since(begin) > time.Second {
			t.Errorf("withdrawn: got %v after %v", err, time.Since(begin))
		}
		n.syncers[bertBox].OfferFile("nest", n.src)
		os.Remove(n.src)
		if err := n.fetchFile(); !errors.Is(err, ErrFileNotOffered) {
			t.Errorf("removed: got %v", err)
		}
		if err := n.syncers[annaBox].FetchFile(t.Context(), bertBox, "", n.dst, 1, [32]byte{}); err == nil {
			t.Error("no name: accepted")
		}
		if err := n.syncers[annaBox].FetchFile(t.Context(), bertBox, "nest", n.dst, -1, [32]byte{}); err == nil {
			t.Error("negative size: accepted")
		}
		if err := n.syncers[annaBox].FetchFile(t.Context(), bertBox, "nest", filepath.Dir(n.dst), 1, [32]byte{}); err == nil {
			t.Error("dst is a directory: accepted")
		}
	})
}

// newDiskStore returns an on-disk chunk store.
func newDiskStore(t *testing.T) *chunk.Store {
	t.Helper()
	s, err := chunk.Open(chunk.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

// testDiskStoreTransfer transfers chunks between on-disk stores in real time.
func testDiskStoreTransfer(t *testing.T, boxes []ident.BoxID, nets []transport.Network) {
	t.Helper()
	var stores []*chunk.Store
	var syncers []*Syncer
	for i := range boxes {
		stores = append(stores, newDiskStore(t))
		x, err := New(Config{Net: nets[i], ChunkStore: stores[i]})
		if err != nil {
			t.Fatal(err)
		}
		syncers = append(syncers, x)
	}
	bs, hs := makeChunks(12, chunk.MaxSize)
	for _, b := range bs {
		if _, err := stores[0].Put(b); err != nil {
			t.Fatal(err)
		}
	}
	last := len(boxes) - 1
	begin := time.Now()
	if err := syncers[0].Push(t.Context(), boxes[1], hs[:6]); err != nil {
		t.Fatal(err)
	}
	if err := syncers[last].Fetch(t.Context(), boxes[:last], hs, nil); err != nil {
		t.Fatal(err)
	}
	t.Logf("18 MiB to disk in %v", time.Since(begin))
	for i, h := range hs {
		if _, err := stores[last].Get(h); err != nil {
			t.Error(err)
		}
		if _, err := stores[1].Get(h); i < 6 && err != nil {
			t.Error(err)
		}
	}
	if !stores[1].IsLeased(hs[0]) {
		t.Error("a pushed chunk is not leased")
	}
}

func TestSyncer_WithDiskStores(t *testing.T) {
	m := transporttest.NewMemNetwork(1)
	defer m.Close()
	boxes := []ident.BoxID{annaBox, bertBox, carlBox}
	var nets []transport.Network
	for _, box := range boxes {
		nets = append(nets, m.Join(box))
	}
	testDiskStoreTransfer(t, boxes, nets)
}
