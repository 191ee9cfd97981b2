package snapshot

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/services/objects"
	"redhen/provision/testtier/testkit"
)

// memoryStore is a [Store] with hooks for failures.
type memoryStore struct {
	Store   // nil, for the methods that the package must not call
	mu      sync.Mutex
	objects map[string]storedObject
	opens   int
	onOpen  func()
	// onWrite runs before a write reads its body. Its error is returned after the write if
	// isApplied is true, and instead of the write otherwise.
	onWrite func(name string) (isApplied bool, err error)
}

type storedObject struct {
	body, meta []byte
	time       time.Time
}

func newStore() *memoryStore { return &memoryStore{objects: map[string]storedObject{}} }

func (s *memoryStore) write(ctx context.Context, name string, r io.Reader, meta []byte, mayReplace bool) (result error) {
	if s.onWrite != nil {
		var isApplied bool
		if isApplied, result = s.onWrite(name); !isApplied {
			return result
		}
	}
	body, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, exists := s.objects[name]; exists && !mayReplace {
		return fs.ErrExist
	} else if ctx.Err() != nil {
		return ctx.Err()
	}
	s.objects[name] = storedObject{body, meta, time.Now()}
	return result
}

func (s *memoryStore) Put(ctx context.Context, name string, r io.Reader, meta []byte) error {
	return s.write(ctx, name, r, meta, true)
}

func (s *memoryStore) Create(ctx context.Context, name string, r io.Reader, meta []byte) error {
	return s.write(ctx, name, r, meta, false)
}

func (s *memoryStore) Open(_ context.Context, name string) (io.ReadCloser, error) {
	if s.onOpen != nil {
		s.onOpen()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.objects[name]
	if s.opens++; !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(o.body)), nil
}

func (s *memoryStore) List(_ context.Context, prefix, after string) iter.Seq2[objects.Entry, error] {
	return func(yield func(objects.Entry, error) bool) {
		s.mu.Lock()
		all := maps.Clone(s.objects)
		s.mu.Unlock()
		for _, name := range slices.Sorted(maps.Keys(all)) {
			o := all[name]
			if strings.HasPrefix(name, prefix) && name > after && !yield(objects.Entry{Name: name, Size: int64(len(o.body)), Meta: o.meta, ModTime: o.time}, nil) {
				return
			}
		}
	}
}

func (s *memoryStore) Delete(_ context.Context, names ...string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		delete(s.objects, name)
	}
	return nil
}

func (s *memoryStore) count(prefix string) (n int) {
	for range s.List(context.Background(), prefix, "") {
		n++
	}
	return n
}

func deltaName(seq uint64) string { return object{prefix: deltaPrefix, seq: seq}.name() }

// box is a replica whose program is the test itself.
type box struct {
	*Replica
	t       testing.TB
	objects *memoryStore
	label   Label
	// onFreeze and onThaw let the test act as the program just before and after a pause.
	onFreeze, onThaw func()
	freezes, thaws   int
}

// newBox returns a standby. It skips syncfs, which would wait for all other users of the disk.
func newBox(t testing.TB, store *memoryStore) *box {
	dir := Dir{Path: filepath.Join(t.TempDir(), "volumes"), SpoolDir: t.TempDir(), Sync: func() error { return nil }}
	b := &box{Replica: Open(store, dir), t: t, objects: store}
	t.Cleanup(func() { b.Close() })
	return b
}

// start makes the box the one that runs the program.
func (b *box) start() *box {
	b.t.Helper()
	testkit.Must(b.t, b.catchUp().MarkDirty())
	return b
}

func (b *box) catchUp() *box {
	b.t.Helper()
	testkit.Must(b.t, b.CatchUp(b.t.Context()))
	return b
}

// restart forgets everything but the disk.
func (b *box) restart() *box {
	b.Close()
	b.Replica = Open(b.store, b.dir)
	return b
}

func (b *box) pauser() *Pauser {
	call := func(count *int, hook func()) error {
		if *count++; hook != nil {
			hook()
		}
		return nil
	}
	return &Pauser{
		Freeze: func(context.Context) error { return call(&b.freezes, b.onFreeze) },
		Thaw:   func() error { return call(&b.thaws, b.onThaw) },
	}
}

func (b *box) trySave() (Result, error) { return b.Save(b.t.Context(), b.objects, b.pauser(), b.label) }

func (b *box) save() Result {
	b.t.Helper()
	result, err := b.trySave()
	testkit.Must(b.t, err)
	return result
}

func (b *box) path(name string) string { return filepath.Join(b.dir.Path, name) }

func (b *box) write(name string, offset int64, data []byte) {
	b.t.Helper()
	testkit.Must(b.t, os.MkdirAll(filepath.Dir(b.path(name)), 0o755))
	testkit.Must(b.t, writeAt(b.path(name), offset, data))
}

func writeAt(path string, offset int64, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt(data, offset)
	return err
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, n))).Read(b)
	return b
}

// describe returns everything that a snapshot preserves, without the help of this package. Of a
// very large file, it reads only the end.
func (b *box) describe() map[string]string {
	b.t.Helper()
	found, firstNames := map[string]string{}, map[uint64]string{}
	testkit.Must(b.t, filepath.Walk(b.dir.Path, func(path string, info fs.FileInfo, err error) error {
		if err != nil || path == b.dir.Path || info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 {
			return err
		}
		name, s := path[len(b.dir.Path)+1:], info.Sys().(*syscall.Stat_t)
		found[name] = fmt.Sprint(info.Mode(), s.Uid-b.dir.IDOffset, s.Gid-b.dir.IDOffset, info.ModTime().UnixNano())
		if target, err := os.Readlink(path); err == nil {
			found[name] += " -> " + target
		} else if info.Mode().IsRegular() {
			if firstNames[s.Ino] == "" {
				firstNames[s.Ino] = name
			}
			f, sum := testkit.Value(os.Open(path)), sha256.New()
			defer f.Close()
			testkit.Value(io.Copy(sum, io.NewSectionReader(f, info.Size()>>32<<32, 1<<32)))
			found[name] += fmt.Sprintf(" %d %.8x %s", info.Size(), sum.Sum(nil), firstNames[s.Ino])
		}
		return nil
	}))
	return found
}

func (b *box) wantContent(want map[string]string) {
	b.t.Helper()
	if diff := cmp.Diff(want, b.describe()); diff != "" {
		b.t.Fatalf("the directory differs (-want +got):\n%s", diff)
	}
}

// wantRestorable checks that a new box gets the content of b.
func (b *box) wantRestorable() {
	b.t.Helper()
	newBox(b.t, b.objects).catchUp().wantContent(b.describe())
}
