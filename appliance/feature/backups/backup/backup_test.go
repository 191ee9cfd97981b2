//go:build long

// These tests are long only because their program links libp2p.

package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

const (
	annaSpace ident.ShardID   = 7
	anna      ident.AccountID = "0000000000000001"
	day                       = 24 * time.Hour
)

// fakeBox is a box with one space. Its errors are those that [raftnode.Node.ViewState] and
// [raftnode.Node.ReadChunk] document.
type fakeBox struct {
	*circlestatetest.Node
	*Service
	t           testing.TB
	clockSkew   atomic.Int64
	isOffline   atomic.Bool  // no online box has the space
	isClosed    atomic.Bool  // the next copy finds the replica closed
	isRestoring atomic.Bool  // a restore has yet to fetch the missing chunks
	isRemote    atomic.Bool  // only another box has the space
	readTime    atomic.Int64 // the duration of ReadChunk
	restore     Restore      // is set before isRestoring
	stop        func()
	isDead      func() bool // the box can record nothing any more; may be nil

	awaitedFiles, archiveRetries atomic.Int64
	openViews                    atomic.Int64 // the calls of ViewState that have not returned

	mu        sync.Mutex // guards the fields below
	files     map[string]manifest.Content
	chunks    map[chunk.Hash][]byte
	reads     int
	copies    int    // of the state of the space
	applied   uint64 // the applied index of the space
	modTimes  map[string]int64
	mailed    []ident.AccountID
	afterCopy func()    // is called once, after the state was copied
	hugeState kv.Reader // replaces files
}

func newFakeBox(t testing.TB) *fakeBox {
	n := circlestatetest.New(identtest.Key(1))
	n.Add(t, circlestatetest.Member{Key: n.Key, BoxName: "mill", HouseName: "Mill Lane", Keeper: circlestate.Account{ID: anna, LoginName: "anna", KeeperKey: identtest.Key(101).Public(), PersonalSpace: annaSpace}})
	return startFakeBox(t, n)
}

func startFakeBox(t testing.TB, n *circlestatetest.Node) *fakeBox {
	b := &fakeBox{Node: n, t: t, files: map[string]manifest.Content{}, chunks: map[chunk.Hash][]byte{}, modTimes: map[string]int64{}, stop: func() {}}
	b.restart()
	t.Cleanup(func() { b.stop() })
	return b
}

func (b *fakeBox) restart() {
	b.stop()
	v, err := vault.New(vault.Config{BoxKey: b.Key, RaftNode: b})
	testkit.Must(b.t, err)
	b.Service = New(Config{
		Box: b.Key.BoxID(), Node: b, Vault: v, StateDir: b.t.TempDir(), Logger: slog.New(slog.DiscardHandler), RecycleChunk: func(b []byte) { clear(b) },
		Restore:         func() (Restore, bool) { return b.restore, b.isRestoring.Load() },
		SendMail:        b.sendMail,
		RestoreMaterial: func(kv.Reader) ([]byte, error) { return []byte(b.Key.BoxID()), nil }, IsVaultExposed: func() bool { return false },
		SenderOf:   func(s format.Snapshot) ident.BoxID { return ident.BoxID(s.Restore) },
		TempPrefix: filepath.Join(b.t.TempDir(), "check"),
		Uptime:     func() time.Duration { return time.Since(time.Unix(0, 0)) },
		Now:        func() time.Time { return time.Now().UTC().Add(time.Duration(b.clockSkew.Load())) },
	})
}

// schedule runs the box's background work until it is stopped or restarted.
func (b *fakeBox) schedule() {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { b.RunSchedule(ctx) })
	wg.Go(func() { b.cfg.Vault.Run(ctx) })
	b.stop = func() { cancel(); wg.Wait() }
}

func (b *fakeBox) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if b.Partitioned() || b.isDead != nil && b.isDead() {
		return circlestate.Outcome{}, raftnode.ErrPartitioned
	}
	return b.Node.ProposeCommand(ctx, c)
}

func (b *fakeBox) Status(context.Context) (st raftnode.Status, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, data := range b.chunks {
		st.ChunkBytes += int64(len(data))
	}
	if !b.isRemote.Load() && !b.isOffline.Load() {
		st.Shards = []raftnode.ShardStatus{{Shard: annaSpace, AppliedIndex: b.applied + 1}}
	}
	return st, nil
}

func (b *fakeBox) ArchiveBacklog() raftnode.ArchiveBacklog {
	return raftnode.ArchiveBacklog{IsComplete: true, Files: int(b.awaitedFiles.Load())}
}

func (b *fakeBox) RetryArchive() { b.archiveRetries.Add(1) }

func (b *fakeBox) CircleStatus(ctx context.Context) ([]raftnode.Status, error) {
	own, err := b.Status(ctx)
	all := []raftnode.Status{own}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isRemote.Load() && !b.isOffline.Load() {
		all = append(all, raftnode.Status{Shards: []raftnode.ShardStatus{{Shard: annaSpace, AppliedIndex: b.applied + 1}}})
	}
	return all, err
}

func (b *fakeBox) ViewState(_ context.Context, shard ident.ShardID, fn func(kv.Reader) error) error {
	b.openViews.Add(1)
	defer b.openViews.Add(-1)
	state := kv.NewLayer(kv.EmptyReader{})
	switch {
	case shard == ident.CircleShard:
		_ = b.ViewRecords(func(r kv.Reader) error {
			for k, v := range r.Scan(nil, nil) {
				state.Put(k, v)
			}
			return nil
		})
		return fn(state)
	case shard != annaSpace:
		return raftnode.ErrNoState
	case b.isOffline.Load():
		return raftnode.ErrPartitioned
	case b.isClosed.Swap(false):
		return kv.ErrClosed
	case b.hugeState != nil:
		return fn(b.hugeState)
	}
	b.mu.Lock()
	b.copies++
	for i, name := range slices.Sorted(maps.Keys(b.files)) {
		w := catalog.Write{ID: catalog.WriteID{Box: b.Key.BoxID(), Incarnation: 1, Seq: uint64(i + 1)}, Op: catalog.Op{Kind: catalog.Put, Dir: catalog.RootNodeID, Name: name, ModTime: b.modTimes[name], Content: new(b.files[name])}}
		if out, err := catalog.Apply(state, uint64(i+1), w, nil); err != nil || out.Status != catalog.Done {
			b.t.Errorf("put %s: %v, %v", name, out.Status, err)
		}
	}
	after := b.afterCopy
	b.afterCopy = nil
	b.mu.Unlock()
	if after != nil {
		after()
	}
	return fn(state)
}

func (b *fakeBox) ReadChunk(_ context.Context, _ ident.ShardID, h chunk.Hash) ([]byte, error) {
	time.Sleep(time.Duration(b.readTime.Load()))
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reads++; b.hugeState != nil {
		return h[:], nil
	} else if b.chunks[h] == nil || b.isOffline.Load() {
		return nil, chunk.ErrMissing
	}
	return slices.Clone(b.chunks[h]), nil
}

// write stores a file of one chunk, and collects the chunk of its previous version.
func (b *fakeBox) write(name, text string) chunk.Hash {
	data := bytes.Repeat([]byte(text), 20_000)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.files[name].Chunks {
		delete(b.chunks, h)
	}
	h := chunk.Sum(data)
	b.applied++
	b.files[name], b.chunks[h] = manifest.Content{Size: int64(len(data)), Chunks: []chunk.Hash{h}}, data
	return h
}

func (b *fakeBox) add(t Target) Target {
	if t.Kind == Directory && t.Path == "" {
		t.Path = b.t.TempDir()
	}
	t, err := b.Service.Add(b.t.Context(), t)
	testkit.Must(b.t, err)
	return t
}

func (b *fakeBox) mustRun(t Target) status.Backup {
	b.t.Helper()
	testkit.Must(b.t, b.Run(b.t.Context(), t.ID))
	return b.Report(nil)[0]
}

func (b *fakeBox) snapshots(t Target) []format.Snapshot {
	b.t.Helper()
	list, err := b.Snapshots(b.t.Context(), t.ID)
	testkit.Must(b.t, err)
	return list
}

// newest returns the index of the newest snapshot, after it has checked that the target has the chunks.
func (b *fakeBox) newest(t Target, chunks ...chunk.Hash) format.Index {
	b.t.Helper()
	source, keys, close, err := b.OpenSource(b.t.Context(), t.ID)
	testkit.Must(b.t, err)
	defer close()
	reader, list := format.NewReader(source, keys), b.snapshots(t)
	for _, h := range chunks {
		_, err := reader.Chunk(b.t.Context(), h)
		testkit.Must(b.t, err)
	}
	index, err := reader.Index(b.t.Context(), list[len(list)-1])
	testkit.Must(b.t, err)
	return index
}

// fakePartner is a store in memory that counts its uses.
type fakePartner struct {
	mu      sync.Mutex
	objects map[format.Name][]byte
	headers [][]byte
	opens   int
	dropped int64
	err     error // of Put
}

func (b *fakeBox) connect(p *fakePartner) {
	b.Register(Partner, Driver{Open: func(context.Context, Target) (format.Store, func() error, error) {
		p.with(func() { p.opens++ })
		return p, func() error { return nil }, nil
	}, OpenSource: func(context.Context, Target) (format.Source, func() error, error) {
		return p, func() error { return nil }, nil
	}})
}

func (b *fakeBox) addPartner() (*fakePartner, Target) {
	p := &fakePartner{objects: map[format.Name][]byte{}}
	b.connect(p)
	return p, b.add(Target{Kind: Partner, Name: "Ben"})
}

func (p *fakePartner) with(fn func()) { p.mu.Lock(); defer p.mu.Unlock(); fn() }

func (p *fakePartner) Dropped() (n int64) { p.with(func() { n = p.dropped }); return n }

func (p *fakePartner) wantCommits(t *testing.T, when string, n int) {
	t.Helper()
	synctest.Wait()
	if headers, _ := p.Headers(t.Context()); len(headers) != n {
		t.Fatalf("%s: %d backups, want %d", when, len(headers), n)
	}
}

func (p *fakePartner) Get(_ context.Context, name format.Name) (data []byte, _ error) {
	if p.with(func() { data = slices.Clone(p.objects[name]) }); data == nil {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

func (p *fakePartner) Headers(context.Context) (headers [][]byte, _ error) {
	p.with(func() { headers = p.headers })
	return headers, nil
}

func (p *fakePartner) Names(context.Context) (*format.NameSet, error) {
	names := new(format.NameSet)
	p.with(func() {
		for name := range p.objects {
			names.Add(name)
		}
	})
	return names, nil
}

func (p *fakePartner) Put(_ context.Context, name format.Name, data []byte) (err error) {
	p.with(func() {
		if err = p.err; err == nil && p.objects[name] == nil {
			p.objects[name] = slices.Clone(data)
		}
	})
	return err
}

func (p *fakePartner) Commit(_ context.Context, header []byte, _ *format.NameSet) error {
	p.with(func() { p.headers = append(p.headers, header) })
	return nil
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if e := usererror.From(err); e == nil || e.Code() != code || strings.ContainsAny(e.Error(), "{}") || e.Error() == e.Key {
		t.Errorf("got %v, want a message with the code %s", err, code)
	}
}

func TestRun_RepeatsAfterGarbageCollectionAndListsUnreadableFiles(t *testing.T) {
	b := newFakeBox(t)
	target, kept := b.add(Target{Kind: Directory}), b.write("kept", "k")
	b.write("changes", "1")
	var changed chunk.Hash
	b.afterCopy = func() { changed = b.write("changes", "2") }
	if r := b.mustRun(target); r.UnreadableFiles != 0 {
		t.Errorf("a collected chunk counts as unreadable: %s", r.Description)
	}
	b.newest(target, kept, changed)

	b.reads = 0
	if r := b.mustRun(target); b.reads != 0 || r.UploadedBytes > 20_000 {
		t.Errorf("a run without changes read %d chunks and sent %d bytes", b.reads, r.UploadedBytes)
	}
	delete(b.chunks, kept) // the backup has it already
	delete(b.chunks, b.write("broken", "b"))
	if r, paths := b.mustRun(target), b.newest(target, kept).Unreadable[annaSpace]; r.UnreadableFiles != 1 || len(paths) != 1 || !strings.HasSuffix(paths[0], "broken") {
		t.Errorf("unreadable: %q; %s", paths, r.Description)
	}
}

// A restore refuses a disk that is smaller than the snapshot's size.
func TestRun_CountsCopiesOnce(t *testing.T) {
	b := newFakeBox(t)
	target := b.add(Target{Kind: Directory})
	b.write("photo", "p")
	b.write("other photo", "o")
	first := b.mustRun(target)
	b.write("copy in an album", "p")
	if second := b.mustRun(target); first.Bytes != 40_000 || second.Bytes != first.Bytes {
		t.Errorf("two files have %d bytes, and %d with a copy", first.Bytes, second.Bytes)
	}
}

func TestRun_CarriesOverOfflineSpaceThroughPruning(t *testing.T) {
	b := newFakeBox(t)
	target, photo := b.add(Target{Kind: Directory}), b.write("photo", "p")
	hashes := bytes.Repeat(photo[:], manifest.MaxHashesInContent+1)
	only := b.write("only in the list", "o")
	copy(hashes, only[:])
	delete(b.files, "only in the list")
	list := chunk.Sum(hashes)
	b.chunks[list], b.files["list"] = hashes, manifest.Content{Size: (manifest.MaxHashesInContent + 1) * chunk.MaxSize, HashListDepth: 1, Chunks: []chunk.Hash{list}}

	b.isOffline.Store(true)
	if r, index := b.mustRun(target), b.newest(target); r.OfflineSpaces != 1 || !slices.Equal(index.Unreadable[annaSpace], []string{"/"}) {
		t.Errorf("a space that was never backed up is not reported: %s", r.Description)
	}
	b.isOffline.Store(false)
	online := b.mustRun(target)
	want := b.newest(target).Spaces[annaSpace]
	b.isOffline.Store(true)
	for range 2 {
		r := b.mustRun(target)
		testkit.Must(t, b.Prune(t.Context(), target.ID, true, anna))
		if got := b.newest(target, photo, list, only).Spaces[annaSpace]; !slices.Equal(got, want) || online.OfflineSpaces != 0 || r.OfflineSpaces != 1 || r.UnreadableFiles != 0 || r.Bytes != online.Bytes || len(b.snapshots(target)) != 1 {
			t.Errorf("the space was not carried over: %s", r.Description)
		}
	}
}

func TestRun_ReportsFullTargetAndDamageThatStays(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	photo := b.write("photo", "p")
	first := b.mustRun(target)
	b.write("more", "m")
	p.err = fmt.Errorf("quota: %w", format.ErrFull)
	wantCode(t, b.Run(t.Context(), target.ID), string(status.CodeBackupFull))
	if r := b.Report(nil)[0]; r.ErrorCode != string(status.CodeBackupFull) || !r.LastBackup.Equal(first.LastBackup) || r.ErrorTexts["de"] == r.ErrorTexts["en"] {
		t.Errorf("status of a full target: %+v", r)
	}
	b.newest(target, photo)

	p.err = nil
	for _, data := range p.objects {
		data[30]++ // this partner does not drop what is damaged
	}
	wantCode(t, b.Run(t.Context(), target.ID), "backup-damaged")
	if r := b.Report(nil)[0]; !r.IsDamageLeft || !r.LastCheck.Equal(first.LastCheck) {
		t.Errorf("the damage is not reported, or the backup counts as checked: %s", r.Description)
	}
	clear(p.objects)
	if r := b.mustRun(target); r.IsDamageLeft || r.ErrorCode != "" {
		t.Errorf("after the repair: %s", r.Description)
	}
}

func TestRun_ReportsWhatAPartnerHasLost(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	photo := b.write("photo", "p")
	p.dropped = 5 // before this circle's history begins
	if r := b.mustRun(target); r.DamagedObjects != 0 {
		t.Errorf("the first run: %s", r.Description)
	}
	clear(p.objects)
	p.dropped += 3
	first := b.mustRun(target)
	if b.newest(target, photo); first.DamagedObjects != 3 || first.IsDamageLeft || !b.mustRun(target).DamagedAt.Equal(first.DamagedAt) {
		t.Errorf("the loss is not reported exactly once: %s", first.Description)
	}

	clear(p.objects)
	p.headers, p.dropped, p.err = nil, 0, format.ErrFull
	wantCode(t, b.Run(t.Context(), target.ID), string(status.CodeBackupFull))
	if r := b.Report(nil)[0]; !r.LastBackup.IsZero() || !r.LastCheck.IsZero() || !r.IsDamageLeft {
		t.Errorf("an emptied target still counts as a backup: %s", r.Description)
	}
}

func TestDirectory_ReportsALossThatWasFoundBetweenRuns(t *testing.T) {
	b := newFakeBox(t)
	target := b.add(Target{Kind: Directory})
	b.mustRun(target)
	testkit.Must(t, os.Remove(testkit.Value(filepath.Glob(target.Path + "/objects/*/*"))[0]))
	testkit.Must(t, b.Prune(t.Context(), target.ID, false, anna))
	if r := b.mustRun(target); r.DamagedObjects != 1 {
		t.Errorf("the loss is not reported: %s", r.Description)
	}
}

func TestRun_TakesNothingForLostOnAPulledDisk(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	first := b.mustRun(target)
	clear(p.objects)
	p.headers, p.err = nil, syscall.EIO // FAT lists a directory that it cannot read as empty
	b.Register(Partner, Driver{Open: func(context.Context, Target) (format.Store, func() error, error) {
		return p, func() error { return syscall.ENODEV }, nil
	}})
	err := b.Run(t.Context(), target.ID)
	if r := b.Report(nil)[0]; err == nil || !r.LastBackup.Equal(first.LastBackup) || r.HasRecentDamage(time.Now()) {
		t.Errorf("%v; %s", err, r.Description)
	}
}

func TestReplaceCode_AppliesToTheRunInProgress(t *testing.T) {
	b := newFakeBox(t)
	p, target := b.addPartner()
	photo, old := b.write("photo", "p"), testkit.Value(b.Code(anna))
	b.afterCopy = func() { testkit.Value(b.ReplaceCode(t.Context(), anna)) }
	r := b.mustRun(target)
	b.newest(target, photo)
	if _, err := format.List(t.Context(), p, old); err != format.ErrWrongCode || r.NeedsOldCode || r.DamagedObjects > 0 {
		t.Errorf("the old code gives %v; %s", err, r.Description)
	}
}

func TestDirectory_RefusesUnsuitablePlaces(t *testing.T) {
	b, other, tmp := newFakeBox(t), newFakeBox(t), t.TempDir()
	foreign := other.add(Target{Kind: Directory})
	other.mustRun(foreign)
	testkit.Must(t, errors.Join(os.WriteFile(tmp+"/index", nil, 0o600), os.Symlink(b.cfg.StateDir, tmp+"/link")))
	for path, code := range map[string]string{
		"": "relative", "backup": "relative", b.cfg.StateDir: "in-state", tmp + "/link/new/folder": "in-state",
		tmp: "in-use", tmp + "/index": "no-directory", foreign.Path: "foreign",
	} {
		_, err := b.Service.Add(t.Context(), Target{Kind: Directory, Path: path})
		wantCode(t, err, "backup-"+code)
	}
	if left, _ := os.ReadDir(b.cfg.StateDir); len(left) > 0 || len(b.Targets()) > 0 {
		t.Errorf("a refusal has left %v and %v", left, b.Targets())
	}

	target := b.add(Target{Kind: Directory, Path: b.cfg.StateDir + "-backup/"})
	wantCode(t, b.explain(target, &fs.PathError{Op: "open", Path: target.Path, Err: syscall.EROFS}), "backup-read-only")
	b.mustRun(target)
	if again := b.add(Target{Kind: Directory, Path: target.Path}); again.ID != target.ID || again.History.LastBackup.IsZero() {
		t.Errorf("added again: %+v", again)
	}
	testkit.Must(t, errors.Join(os.Rename(target.Path, tmp+"/unmounted"), os.Mkdir(target.Path, 0o700)))
	wantCode(t, b.Run(t.Context(), target.Path), "backup-missing")
	if left, _ := os.ReadDir(target.Path); len(left) > 0 {
		t.Errorf("the empty mount point has got %v", left)
	}
	testkit.Must(t, errors.Join(os.Remove(target.Path), os.Rename(foreign.Path, target.Path)))
	wantCode(t, b.Run(t.Context(), target.ID), "backup-foreign")
}

func TestReplaceCode_KeepsWhatTheOldCodeOpensUntilTheNewOneIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ctx := newFakeBox(t), t.Context()
		target, photo := b.add(Target{Kind: Directory}), b.write("photo", "p")
		b.mustRun(target)
		old, _ := b.Code(anna)
		code, err := b.ReplaceCode(ctx, anna)
		if err != nil || !b.Report(nil)[0].NeedsOldCode || b.ConfirmCode(ctx, string(old)) == nil {
			t.Fatalf("replaced: %v; %s", err, b.Report(nil)[0].Description)
		}
		opens := func(code format.Code) int {
			source, _ := store.OpenReadOnly(target.Path)
			list, _ := format.List(ctx, source, code)
			return len(list)
		}
		for b.reads = 0; len(b.snapshots(target)) < 3; time.Sleep(35 * day) {
			b.mustRun(target)
		}
		if opens(old) != 1 || opens(code) != 3 || b.reads > 0 || b.Report(nil)[0].NeedsOldCode {
			t.Errorf("the old code opens %d backups and the new one %d, after %d reads", opens(old), opens(code), b.reads)
		}
		testkit.Must(t, b.ConfirmCode(ctx, code.String()))
		time.Sleep(365 * day) // the backup is the first of its month
		b.mustRun(target)
		if b.newest(target, photo); opens(old) != 0 {
			t.Error("old backups are not pruned")
		}
	})
}

func TestSchedule_RunsNightlyDespiteRestartsDowntimeAndWrongClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // it starts at midnight
		b := newFakeBox(t)
		p, _ := b.addPartner()
		restart := func() { b.restart(); b.connect(p); b.schedule() }
		for _, step := range []struct {
			what    string
			do      func()
			wait    time.Duration
			commits int
		}{
			{"just added", b.schedule, 9 * time.Minute, 0},
			{"first run", func() {}, 3 * time.Minute, 1},
			{"first night", func() {}, 7 * time.Hour, 2},
			{"restart", restart, 19 * time.Hour, 2},
			{"second night", func() {}, time.Hour, 3},
			{"downtime", func() { b.stop(); time.Sleep(5*day + 9*time.Hour); restart() }, 12 * time.Minute, 4},
			{"clock far ahead", func() { b.clockSkew.Store(int64(3650 * day)) }, 7 * time.Hour, 5},
			{"clock right again", func() { b.clockSkew.Store(0) }, 7 * time.Hour, 6},
			{"new code", func() { b.ReplaceCode(t.Context(), anna) }, time.Second, 7},
		} {
			step.do()
			time.Sleep(step.wait)
			p.wantCommits(t, step.what, step.commits)
		}
	})
}

func TestSchedule_BacksOffAfterFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		p, _ := b.addPartner()
		p.err = syscall.ECONNRESET
		b.schedule()
		time.Sleep(12 * time.Hour)
		p.with(func() {
			if p.err = nil; p.opens < 8 || p.opens > 12 {
				t.Errorf("%d attempts in 12 hours", p.opens)
			}
		})
		time.Sleep(maxRetry + 2*time.Minute)
		p.wantCommits(t, "after the outage", 1)
	})
}

func TestSchedule_OneBoxRunsAndAnotherTakesOverItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeBox(t)
		a.Node.Add(t, circlestatetest.Member{Key: identtest.Key(2), BoxName: "oak", HouseName: "Oak", Keeper: circlestate.Account{ID: "0000000000000002", LoginName: "ben", KeeperKey: identtest.Key(102).Public(), PersonalSpace: 8}})
		b := startFakeBox(t, a.Peer(identtest.Key(2)))
		p, target := a.addPartner()
		b.connect(p)
		a.schedule()
		b.schedule()
		time.Sleep(time.Hour)
		p.wantCommits(t, "two boxes", 1)

		a.stop()
		_, err := a.Node.ProposeCommand(t.Context(), circlestate.Command{TakeLease: &circlestate.TakeLease{Name: "lease/backup/" + target.ID, HolderID: [16]byte{1}, Duration: 120_000}, Time: time.Now().Add(999 * day).UnixMilli()})
		testkit.Must(t, err)
		if _, isFree, _ := b.cfg.Vault.TryAcquireLease(t.Context(), "backup/"+target.ID); isFree {
			t.Fatal("the dead box holds no lease")
		}
		time.Sleep(6 * time.Hour)
		p.wantCommits(t, "the holder died with a wrong clock", 2)
	})
}

func TestSchedule_RunsWithoutMajorityAndReportsLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		p, target := b.addPartner()
		b.IsPartitioned.Store(true)
		b.schedule()
		time.Sleep(2 * time.Hour)
		p.wantCommits(t, "partitioned", 1)
		if _, err := b.Code(anna); err != nil || !b.Report(nil)[0].IsPartitioned || !b.snapshots(target)[0].IsPartitioned {
			t.Errorf("%v; %s", err, b.Report(nil)[0].Description)
		}
		b.IsPartitioned.Store(false)
		time.Sleep(2 * time.Minute)
		b.restart()
		if r := b.Report(nil)[0]; r.LastCheck.IsZero() || b.View().Events(1)[0].Type != "backup-code-shown" {
			t.Errorf("the circle has not learned of the run, or that the code was shown: %s", r.Description)
		}
	})
}

func TestRemove_StopsARun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.Register(Disk, Driver{Open: func(ctx context.Context, _ Target) (format.Store, func() error, error) {
			<-ctx.Done()
			return nil, nil, ctx.Err()
		}})
		target := b.add(Target{Kind: Disk, Name: "Blue Disk"})
		b.schedule()
		testkit.Must(t, b.Start(t.Context(), " blue disk"))
		synctest.Wait()
		wasRunning := b.job(target.ID).cancel != nil
		testkit.Must(t, b.Remove(t.Context(), target.ID, anna))
		if synctest.Wait(); !wasRunning || b.job(target.ID).cancel != nil || len(b.Targets()) > 0 {
			t.Error("the run did not start, or did not end with its target")
		}
	})
}

// generatedState has the content records of many files of one chunk.
type generatedState struct {
	kv.Reader
	table byte
	count int
}

func (s generatedState) Scan(prefix, _ []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		key, value := make([]byte, 9), wire.MustMarshal(manifest.Content{Size: 20_000, Chunks: make([]chunk.Hash, 1)})
		for i := 0; i < s.count && bytes.HasPrefix([]byte{s.table}, prefix); i++ {
			binary.BigEndian.PutUint64(value[len(value)-8:], uint64(i))
			if !yield(binary.BigEndian.AppendUint64(append(key[:0], s.table), uint64(i)), value) {
				return
			}
		}
	}
}

// heapProbe is a store that keeps nothing, and notes the live heap when a commit begins.
type heapProbe struct {
	format.Store
	names *format.NameSet
	heap  uint64
}

func (p *heapProbe) Put(context.Context, format.Name, []byte) error { return nil }
func (p *heapProbe) Names(context.Context) (*format.NameSet, error) { return p.names, nil }
func (p *heapProbe) Commit(_ context.Context, _ []byte, live *format.NameSet) error {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	p.names, p.heap = live, m.HeapAlloc
	return nil
}

// BenchmarkPass measures the sender alone with 1.2 million objects: a first run, and then idle ones.
func BenchmarkPass(b *testing.B) {
	box, keys, probe := newFakeBox(b), format.NewKeys(), &heapProbe{names: new(format.NameSet)}
	box.write("file", "f")
	state := generatedState{count: 1_200_000}
	_ = box.ViewState(b.Context(), annaSpace, func(r kv.Reader) error {
		for key, value := range r.Scan(nil, nil) {
			if bytes.Equal(value, wire.MustMarshal(box.files["file"])) {
				state.table = key[0]
			}
		}
		return nil
	})
	box.hugeState = state
	for _, name := range []string{"first", "idle"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if name == "first" {
					probe.names = new(format.NameSet)
				}
				w, _ := format.NewWriter(b.Context(), probe, keys)
				s, index, err := (&pass{Config: &box.cfg, writer: w, lists: spaceLists{}}).save(b.Context())
				testkit.Must(b, err)
				if _, err = w.Commit(s, index); err != nil || probe.names.Len() < state.count {
					b.Fatalf("%d objects: %v", probe.names.Len(), err)
				}
				b.ReportMetric(float64(probe.heap)/(1<<20), "live-MiB")
				b.ReportMetric(float64(w.Uploaded()), "sent-B")
			}
		})
	}
}

func TestRun_WaitsForAReplicaThatIsBeingReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		_, target := b.addPartner()
		photo := b.write("photo", "p")
		b.isClosed.Store(true)
		b.mustRun(target)
		b.newest(target, photo)
	})
}
