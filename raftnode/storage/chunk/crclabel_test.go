package chunk

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// runOnEachDisk runs a test on the real disk and on the simulated disk, with data that is large
// enough to get a CRC label.
func runOnEachDisk(t *testing.T, test func(t *testing.T, s *Store, b []byte)) {
	for name, disk := range map[string]vfs.FS{"real": vfs.OS{}, "simulated": vfstest.New(1)} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t, t.TempDir())
			cfg.FS = disk
			s := openTestStore(t, cfg)
			withChunkFile(t, s, mustPut(t, s, []byte("small")), func(f vfs.File) {
				if err := f.(vfs.LabeledFile).SetLabel([]byte{1}); err != nil {
					t.Skipf("this file system has no labels: %v", err)
				}
			})
			test(t, s, bytes.Repeat([]byte("hens"), minLargeChunkSize/4))
		})
	}
}

func withChunkFile(t *testing.T, s *Store, h Hash, fn func(vfs.File)) {
	t.Helper()
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fn(f)
}

func hasCRCLabel(t *testing.T, s *Store, b []byte) (matches bool) {
	withChunkFile(t, s, Sum(b), func(f vfs.File) { matches = computeContentCRC(b).label(Sum(b)).matchesFile(f) })
	return matches
}

// TestCRCLabel_TrustedByGetButNotByVerify replaces a chunk's contents with other data, and sets the
// CRC in the file's metadata (the label) to match that data. Get must accept the chunk and Verify
// must reject it. This is the only way to show that Get did not compute the SHA-256 hash.
func TestCRCLabel_TrustedByGetButNotByVerify(t *testing.T) {
	runOnEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		h := Sum(b)
		if err := s.PutWithHash(h, b); err != nil || !hasCRCLabel(t, s, b) {
			t.Fatalf("what was put has no stamp: %v", err)
		}
		b[0]++
		withChunkFile(t, s, h, func(f vfs.File) {
			f.WriteAt(b, 0)
			s.setCRCLabel(f, computeContentCRC(b).label(h))
		})
		s = openTestStore(t, s.cfg)
		if _, err := s.Get(h); err != nil {
			t.Errorf("Get has hashed: %v", err)
		}
		if _, err := s.Verify(h); !errors.Is(err, ErrDamaged) {
			t.Errorf("Verify: got %v, want ErrDamaged", err)
		}
	})
}

// TestPut_RepairsCorruptChunkWithMatchingLabel checks that Put does not rely on the CRC when it finds
// an existing file.
func TestPut_RepairsCorruptChunkWithMatchingLabel(t *testing.T) {
	runOnEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		h := mustPut(t, s, b)
		corrupt := append([]byte("x"), b[1:]...)
		withChunkFile(t, s, h, func(f vfs.File) {
			f.WriteAt(corrupt, 0)
			s.setCRCLabel(f, computeContentCRC(corrupt).label(h))
		})
		if s.hasIntactCopy(h, b) {
			t.Error("the corrupt file counts as intact")
		}
		mustPut(t, s, b)
		if got, err := s.Get(h); err != nil || !bytes.Equal(got, b) || !hasCRCLabel(t, s, b) {
			t.Errorf("the chunk or its label was not repaired: %v", err)
		}
		if !s.hasIntactCopy(h, corrupt) {
			t.Error("corrupt data in memory would replace the intact file")
		}
	})
}

func TestGet_DetectsCorruptionOfLabeledChunk(t *testing.T) {
	runOnEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		other := append([]byte("x"), b...)
		for name, corrupt := range map[string]func(h Hash, f vfs.File){
			"a bit": func(_ Hash, f vfs.File) { f.WriteAt([]byte{b[9] ^ 1}, 9) },
			"zeros": func(_ Hash, f vfs.File) { f.WriteAt(make([]byte, len(b)), 0) },
			"cut":   func(_ Hash, f vfs.File) { f.Truncate(minLargeChunkSize / 2) },
			"grown": func(_ Hash, f vfs.File) { f.Truncate(minLargeChunkSize + 1) },
			"another chunk with its stamp": func(h Hash, _ vfs.File) {
				g := mustPut(t, s, other)
				s.cfg.FS.Rename(s.prefixDirOf(g).chunkPath(g), s.prefixDirOf(h).chunkPath(h))
			},
		} {
			h := mustPut(t, s, b)
			if !hasCRCLabel(t, s, b) {
				t.Fatal("what was put has no stamp")
			}
			withChunkFile(t, s, h, func(f vfs.File) { corrupt(h, f) })
			if _, err := s.Get(h); !errors.Is(err, ErrDamaged) || s.Has(h) {
				t.Errorf("%s: got %v, want it damaged and set aside", name, err)
			}
		}
	})
}

func TestGet_RepairsCRCLabelIfSpaceAllows(t *testing.T) {
	runOnEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		h := mustPut(t, s, b)
		withChunkFile(t, s, h, func(f vfs.File) { s.setCRCLabel(f, crcLabel("rot!")) })
		for _, free := range []int64{crcLabelDiskBytes - 1, crcLabelDiskBytes} {
			cfg := s.cfg
			cfg.FreeSpace = func() (int64, error) { return free, nil }
			if got, err := openTestStore(t, cfg).Get(h); err != nil || !bytes.Equal(got, b) || hasCRCLabel(t, s, b) != (free == crcLabelDiskBytes) {
				t.Errorf("%d bytes free: got %d bytes, %v; stamped: %v", free, len(got), err, hasCRCLabel(t, s, b))
			}
		}
	})
}
