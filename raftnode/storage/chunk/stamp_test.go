package chunk

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// onEachDisk runs a test on the real disk and on the simulated one, with a chunk that is large enough for a stamp.
func onEachDisk(t *testing.T, test func(t *testing.T, s *Store, b []byte)) {
	for name, disk := range map[string]vfs.FS{"real": vfs.OS{}, "simulated": vfstest.New(1)} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t, t.TempDir())
			cfg.FS = disk
			s := openTest(t, cfg)
			withFile(t, s, mustPut(t, s, []byte("small")), func(f vfs.File) {
				if err := f.(vfs.Labelled).SetLabel([]byte{1}); err != nil {
					t.Skipf("this file system has no labels: %v", err)
				}
			})
			test(t, s, bytes.Repeat([]byte("hens"), large/4))
		})
	}
}

func withFile(t *testing.T, s *Store, h Hash, fn func(vfs.File)) {
	t.Helper()
	f, err := s.cfg.FS.OpenFile(s.folder(h).name(h), os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fn(f)
}

func isStamped(t *testing.T, s *Store, b []byte) (is bool) {
	withFile(t, s, Sum(b), func(f vfs.File) { is = checksumOf(b).stamp(Sum(b)).isOn(f) })
	return is
}

// Only other bytes with a stamp that was made for them can show that Get has not hashed.
func TestGetGoesByTheStampAlsoAfterAStartAndVerifyByTheName(t *testing.T) {
	onEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		h := Sum(b)
		if err := s.PutNamed(h, b); err != nil || !isStamped(t, s, b) {
			t.Fatalf("what was put has no stamp: %v", err)
		}
		b[0]++
		withFile(t, s, h, func(f vfs.File) {
			f.WriteAt(b, 0)
			s.stampFile(f, checksumOf(b).stamp(h))
		})
		s = openTest(t, s.cfg)
		if _, err := s.Get(h); err != nil {
			t.Errorf("Get has hashed: %v", err)
		}
		if _, err := s.Verify(h); !errors.Is(err, ErrDamaged) {
			t.Errorf("Verify: got %v, want ErrDamaged", err)
		}
	})
}

func TestRotUnderAStampIsFound(t *testing.T) {
	onEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		other := append([]byte("x"), b...)
		for name, harm := range map[string]func(h Hash, f vfs.File){
			"a bit": func(_ Hash, f vfs.File) { f.WriteAt([]byte{b[9] ^ 1}, 9) },
			"zeros": func(_ Hash, f vfs.File) { f.WriteAt(make([]byte, len(b)), 0) },
			"cut":   func(_ Hash, f vfs.File) { f.Truncate(large / 2) },
			"grown": func(_ Hash, f vfs.File) { f.Truncate(large + 1) },
			"another chunk with its stamp": func(h Hash, _ vfs.File) {
				g := mustPut(t, s, other)
				s.cfg.FS.Rename(s.folder(g).name(g), s.folder(h).name(h))
			},
		} {
			h := mustPut(t, s, b)
			if !isStamped(t, s, b) {
				t.Fatal("what was put has no stamp")
			}
			withFile(t, s, h, func(f vfs.File) { harm(h, f) })
			if _, err := s.Get(h); !errors.Is(err, ErrDamaged) || s.Has(h) {
				t.Errorf("%s: got %v, want it damaged and set aside", name, err)
			}
		}
	})
}

func TestAWholeChunkGetsItsStampWhenItIsReadAndThereIsRoom(t *testing.T) {
	onEachDisk(t, func(t *testing.T, s *Store, b []byte) {
		h := mustPut(t, s, b)
		withFile(t, s, h, func(f vfs.File) { s.stampFile(f, stamp("rot!")) })
		for _, free := range []int64{stampRoom - 1, stampRoom} {
			cfg := s.cfg
			cfg.Room = func() (int64, error) { return free, nil }
			if got, err := openTest(t, cfg).Get(h); err != nil || !bytes.Equal(got, b) || isStamped(t, s, b) != (free == stampRoom) {
				t.Errorf("%d bytes free: got %d bytes, %v; stamped: %v", free, len(got), err, isStamped(t, s, b))
			}
		}
	})
}
