package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"redhen/board/disk/fscrypt"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/vfs"
)

const secret = "SECRET-TEXT"

var (
	testKey      = fscrypt.Key([]byte("a disk key of thirty-two bytes.."))
	errPowerCut  = errors.New("power cut")
	circleFiles  = []string{"box.key", "shards/1-1.db", "chunks/1.journal", "former-1999/shards/1-1.db"}
	outsideFiles = []string{"members", "marker", "seed.toml"}
)

var must = testkit.Must

func writeFile(t testing.TB, path, content string) {
	t.Helper()
	must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
}

// hookFS calls before ahead of every operation that changes the disk. An error fails the operation.
type hookFS struct {
	vfs.OS
	before    func(op, path string) error
	skipSyncs bool // saves time where no test can tell the difference
}

func (h hookFS) do(op, path string, fn func() error) error {
	if err := h.before(op, path); err != nil || op == "sync" && h.skipSyncs && exists(path) {
		return err
	}
	return fn()
}

func (h hookFS) Rename(a, b string) error {
	return h.do("rename", a, func() error { return h.OS.Rename(a, b) })
}
func (h hookFS) Remove(p string) error {
	return h.do("remove", p, func() error { return h.OS.Remove(p) })
}
func (h hookFS) SyncDir(p string) error {
	return h.do("sync", p, func() error { return h.OS.SyncDir(p) })
}
func (h hookFS) MkdirAll(p string) error {
	if exists(p) {
		return nil
	}
	return h.do("mkdir", p, func() error { return h.OS.MkdirAll(p) })
}

func (h hookFS) OpenFile(path string, flag int) (vfs.File, error) {
	if flag&os.O_CREATE != 0 {
		if err := h.before("create", path); err != nil {
			return nil, err
		}
	}
	f, err := h.OS.OpenFile(path, flag)
	return hookFile{f, h, path}, err
}

type hookFile struct {
	vfs.File
	fs   hookFS
	path string
}

func (f hookFile) Sync() error { return f.fs.do("sync", f.path, f.File.Sync) }
func (f hookFile) WriteAt(b []byte, offset int64) (n int, err error) {
	if err := f.fs.before("write", f.path); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, offset)
}

// testBox is a state directory together with the chunks that it must hold.
type testBox struct {
	*Dir
	t      testing.TB
	store  *chunk.Store
	chunks []string
	hook   func(op, path string) error
}

func newFakeBox(t *testing.T) *testBox {
	return newBox(t, Config{StateDir: t.TempDir(), Driver: fscrypttest.Fake{}})
}

func newBox(t testing.TB, cfg Config) *testBox {
	b := &testBox{Dir: New(cfg), t: t}
	for _, name := range circleFiles {
		writeFile(t, b.outside(name), secret+name)
	}
	for _, name := range outsideFiles {
		writeFile(t, b.outside(name), name)
	}
	writeFile(t, b.outside("chunks/00/1.new"), secret)
	b.addPlaintextChunks(3, 1)
	b.restart()
	t.Cleanup(b.closeStore)
	return b
}

func chunkName(content string) string {
	h := chunk.Sum([]byte(content)).String()
	return filepath.Join(statedir.ChunksDir, h[:2], h)
}

func (b *testBox) addPlaintextChunks(count, repeat int) {
	for range count {
		content := strings.Repeat(fmt.Sprint(secret, len(b.chunks)), repeat)
		writeFile(b.t, b.outside(chunkName(content)), content)
		b.chunks = append(b.chunks, content)
	}
}

func (b *testBox) closeStore() {
	if b.store != nil {
		b.store.Close()
		b.store = nil
	}
}

// restart discards everything in memory, and unlocks the directory with the clear key.
func (b *testBox) restart() {
	b.closeStore()
	b.Dir, b.hook = New(b.cfg), func(_, _ string) error { return nil }
	b.wipeFileSize = 4 << 20
	b.fs = hookFS{before: func(op, path string) error { return b.hook(op, path) }, skipSyncs: b.cfg.Driver != fscrypt.Kernel{}}
	if b.hasEncryptedDir() && !errors.Is(b.Lock(), fscrypt.ErrNotEncrypted) {
		key, _ := clearkey.Read(b.cfg.StateDir)
		must(b.t, b.Unlock(key))
	}
}

func (b *testBox) open() error {
	b.closeStore()
	path, err := b.Open()
	if err == nil {
		b.store, err = chunk.Open(chunk.Config{FS: b.ChunkFS(), Dir: filepath.Join(path, statedir.ChunksDir), Logger: slog.New(slog.DiscardHandler)})
	}
	return err
}

func (b *testBox) encrypt() error {
	b.closeStore()
	return inOrder(func() error { return b.Encrypt(b.t.Context(), testKey, func(int) {}) }, b.open)
}

// finish does the work of Run and its caller, but stops at the first error.
func (b *testBox) finish() error {
	for {
		stage, err := b.Stage()
		switch stage {
		case Moving:
			err = b.moveFiles(b.t.Context())
		case WipePending:
			err = b.ReserveFreeSpace(b.t.Context())
		case Wiping:
			err = b.finishWipe(b.t.Context())
		default:
			return err
		}
		if err != nil {
			return err
		}
	}
}

// use removes the oldest chunk, stores an existing one again, and stores a new one.
func (b *testBox) use() error {
	oldest, added := b.chunks[0], b.chunks[len(b.chunks)-1]+"+"
	b.chunks = b.chunks[1:]
	removeErr := b.ChunkFS().Remove(b.inside(chunkName(oldest)))
	_, putErr := b.store.Put([]byte(b.chunks[0]))
	_, err := b.store.Put([]byte(added))
	if err == nil {
		b.chunks = append(b.chunks, added)
	}
	return errors.Join(removeErr, putErr, err)
}

func (b *testBox) checkData() {
	b.t.Helper()
	for _, name := range circleFiles {
		path := filepath.Join(statedir.DataDir(b.cfg.StateDir), name)
		if strings.HasPrefix(name, statedir.PreResetDirPrefix) && !exists(path) {
			path = b.outside(name)
		}
		b.checkFile(path, secret+name)
	}
	for _, name := range outsideFiles {
		b.checkFile(b.outside(name), name)
	}
	b.checkChunks()
}

// checkChunks is the part of checkData that may run while files move.
func (b *testBox) checkChunks() {
	b.t.Helper()
	// The test lists only the directories that exist, which is much faster than Store.All.
	dirs, _ := filepath.Glob(b.outside("chunks/??"))
	insideDirs, _ := filepath.Glob(b.inside("chunks/??"))
	stored := map[string]bool{}
	for _, dir := range append(dirs, insideDirs...) {
		names, _ := b.ChunkFS().ReadDir(filepath.Join(statedir.DataDir(b.cfg.StateDir), "chunks", filepath.Base(dir)))
		for _, name := range names {
			if h, err := chunk.ParseHash(name); err == nil {
				content, err := b.store.Get(h)
				must(b.t, err)
				stored[string(content)] = true
			}
		}
	}
	for _, content := range b.chunks {
		if !stored[content] {
			b.t.Fatalf("chunk %.20q is lost", content)
		}
	}
}

func (b *testBox) checkFile(path, want string) {
	b.t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		b.t.Fatalf("%s has %q, %v; want %q", path, got, err, want)
	}
}

func (b *testBox) checkStage(want Stage) {
	b.t.Helper()
	if got, err := b.Stage(); got != want || err != nil {
		b.t.Fatalf("Stage = %v, %v; want %v", got, err, want)
	}
}

func (b *testBox) checkDone() {
	b.t.Helper()
	b.checkStage(Done)
	b.checkData()
	must(b.t, fs.WalkDir(os.DirFS(b.cfg.StateDir), ".", func(name string, e fs.DirEntry, err error) error {
		if filepath.Base(name) == statedir.EncryptedDir {
			return fs.SkipDir
		}
		if err == nil && !e.IsDir() && !slices.Contains(outsideFiles, name) && !strings.HasPrefix(name, statedir.ClearKeyFile) {
			err = fmt.Errorf("%s is left unencrypted", name)
		}
		return err
	}))
}

// interruptAt runs a migration under load in which all operations from the n-th on fail. It calls
// cut before the first of them, and reports whether the migration got that far.
func (b *testBox) interruptAt(n int, cut func()) bool {
	b.hook = func(_, _ string) error {
		if n--; n == 0 {
			cut()
		}
		if n <= 0 {
			return errPowerCut
		}
		return nil
	}
	if err := inOrder(b.encrypt, b.use, b.finish); n > 0 {
		must(b.t, err)
	}
	b.closeStore()
	return n <= 0
}

// checkResumes checks that a restarted box has all its data and finishes the migration.
func (b *testBox) checkResumes() {
	b.restart()
	must(b.t, b.open())
	b.checkData()
	must(b.t, inOrder(b.encrypt, b.finish))
	b.checkDone()
}
