//go:build long

package backup

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident/identtest"
	"redhen/provision/sleep"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

var unknownChunk = chunk.Sum([]byte("in no backup"))

// withArchive runs fn in simulated time, with a box whose archive runs.
func withArchive(t *testing.T, fn func(*testing.T, *fakeBox)) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.runArchive()
		fn(t, b)
	})
}

// runArchive runs the archive until stop is called or the test ends.
func (b *fakeBox) runArchive() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { b.RunArchive(ctx) })
	stop = func() {
		cancel()
		wg.Wait()
	}
	b.t.Cleanup(stop)
	return stop
}

func (b *fakeBox) fetch(h chunk.Hash, isUrgent bool) error {
	data, err := b.Get(b.t.Context(), raftnode.ArchiveRequest{Hash: h, MaxSize: chunk.MaxSize, IsUrgent: isUrgent})
	if err == nil && chunk.Sum(data) != h {
		b.t.Error("the archive has returned other bytes")
	}
	return err
}

// addSecondBox adds a box to the circle, and gives it the vault's secret.
func (b *fakeBox) addSecondBox() *fakeBox {
	keeper := circlestate.Account{ID: "0000000000000002", LoginName: "ben", KeeperKey: identtest.Key(102).Public(), PersonalSpace: 8}
	b.Node.Add(b.t, circlestatetest.Member{Key: identtest.Key(2), BoxName: "oak", HouseName: "Oak", Keeper: keeper})
	other := startFakeBox(b.t, b.Peer(identtest.Key(2)))
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { b.cfg.Vault.Run(ctx) })
	wg.Go(func() { other.cfg.Vault.Run(ctx) })
	wg.Wait()
	return other
}

// wantUnavailable checks that err is no loss, and has a message that names the target in each language.
func wantUnavailable(t *testing.T, err error, key, name string) {
	t.Helper()
	e := usererror.From(err)
	if e == nil || e.Key != key || errors.Is(err, chunk.ErrMissing) {
		t.Fatalf("got %v, want %s", err, key)
	}
	for _, tr := range i18n.Languages() {
		if text := e.Translate(tr); !strings.Contains(text, name) || strings.ContainsAny(text, "{}") {
			t.Errorf("the message is %q", text)
		}
	}
}

func wantMissing(t *testing.T, err error) {
	t.Helper()
	if err != chunk.ErrMissing {
		t.Errorf("got %v, want that the chunk is missing", err)
	}
}

// countedPartner counts the connections to a partner, which may be offline.
type countedPartner struct {
	isOffline    atomic.Bool
	opens, inUse atomic.Int64
}

// countConnections replaces the driver of a partner with one that waits for an offline partner, as
// partner.Service.Dial does.
func (b *fakeBox) countConnections(p *fakePartner) *countedPartner {
	c := new(countedPartner)
	b.connect(p)
	driver := b.drivers[Partner]
	driver.OpenArchive = func(ctx context.Context, _ Target) (format.Source, func() error, error) {
		for c.isOffline.Load() {
			if err := sleep.For(ctx, time.Second); err != nil {
				return nil, nil, err
			}
		}
		c.opens.Add(1)
		c.inUse.Add(1)
		return p, func() error { c.inUse.Add(-1); return nil }, nil
	}
	b.Register(Partner, driver)
	return c
}

func TestArchive_AsksTheNearestTargetFirstAndClosesWhenIdle(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		wantMissing(t, b.fetch(unknownChunk, true))
		p, friend := b.addPartner()
		connections := b.countConnections(p)
		dir := b.add(Target{Kind: Directory})
		wantMissing(t, b.fetch(unknownChunk, true)) // neither has a backup yet
		inBoth := b.write("in both", "b")
		b.mustRun(dir)
		testkit.Value(b.ReplaceCode(t.Context(), anna))
		atFriend := b.write("at the friend's", "f")
		b.mustRun(friend)
		time.Sleep(time.Hour)

		before := connections.opens.Load()
		testkit.Must(t, b.fetch(inBoth, false))
		if connections.opens.Load() != before {
			t.Error("the partner was asked for what the directory has")
		}
		b.ConnectToPartners()
		synctest.Wait()
		if connections.inUse.Load() != 1 {
			t.Error("the box has not connected in advance")
		}
		testkit.Must(t, b.fetch(atFriend, false))
		wantMissing(t, b.fetch(unknownChunk, false))
		time.Sleep(partnerIdleTime + time.Second)
		if opens, inUse := connections.opens.Load()-before, connections.inUse.Load(); opens != 1 || inUse != 0 {
			t.Errorf("%d connections were opened, and %d are left", opens, inUse)
		}
	})
}

func TestArchive_TakesNoAbsentTargetForAnEmptyOne(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		dir := b.add(Target{Kind: Directory, Path: t.TempDir() + "/backup"})
		photo := b.write("photo", "p")
		b.mustRun(dir)
		testkit.Must(t, b.fetch(photo, true))

		testkit.Must(t, errors.Join(os.Rename(dir.Path, dir.Path+"-away"), os.Mkdir(dir.Path, 0o700)))
		wantUnavailable(t, b.fetch(photo, true), "backup.source.mount", dir.Path) // while it is open
		time.Sleep(time.Minute)
		wantUnavailable(t, b.fetch(photo, true), "backup.source.mount", dir.Path)
		if got := b.UnreachableTargets(); !slices.Equal(got, []string{dir.ID}) {
			t.Errorf("the unreachable targets are %q", got)
		}

		other := newFakeBox(t)
		foreign := other.add(Target{Kind: Directory})
		other.mustRun(foreign)
		testkit.Must(t, errors.Join(os.Remove(dir.Path), os.Rename(foreign.Path, dir.Path)))
		time.Sleep(time.Minute)
		wantUnavailable(t, b.fetch(photo, true), "backup.source.foreign", dir.Path)

		synctest.Wait()
		retries := b.archiveRetries.Load()
		moved := b.add(Target{Kind: Directory, Path: dir.Path + "-away"}) // takes over
		synctest.Wait()
		testkit.Must(t, b.fetch(photo, false))
		err := b.fetch(unknownChunk, false)
		if !errors.Is(err, raftnode.ErrArchivePartlyUnavailable) || errors.Is(err, chunk.ErrMissing) || b.archiveRetries.Load() == retries {
			t.Errorf("with a second target: %v, after %d retries", err, b.archiveRetries.Load()-retries)
		}

		b.awaitedFiles.Store(1)
		wantCode(t, b.Remove(t.Context(), moved.ID, anna), "backup-supplying")
		testkit.Must(t, b.Remove(t.Context(), dir.ID, anna))
		wantMissing(t, b.fetch(unknownChunk, false))
	})
}

func TestArchive_WaitsForAPartnerAndSaysWhenItIsBack(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		p, friend := b.addPartner()
		connections := b.countConnections(p)
		photo := b.write("photo", "p")
		b.mustRun(friend)
		connections.isOffline.Store(true)
		began := time.Now()
		wantUnavailable(t, b.fetch(photo, true), "backup.source.no-answer", "Ben")
		wantUnavailable(t, b.fetch(photo, true), "backup.source.no-answer", "Ben")
		if took := time.Since(began); took != openPatience {
			t.Errorf("two reads took %v", took)
		}
		retries := b.archiveRetries.Load()
		connections.isOffline.Store(false)
		time.Sleep(2 * time.Second)
		if b.archiveRetries.Load() == retries {
			t.Error("the node was not told that the partner is back")
		}
		testkit.Must(t, b.fetch(photo, true))

		p.with(func() { p.headers, p.objects = nil, nil })
		wantUnavailable(t, b.fetch(photo, true), "backup.source.emptied", "Ben")
	})
}

// brokenObjects is a source whose disk fails for every object in a way that says nothing about a loss.
type brokenObjects struct{ format.Source }

func (brokenObjects) Get(context.Context, format.Name) ([]byte, error) { return nil, syscall.EMFILE }

func TestArchive_AnErrorOfOneObjectStopsNoOtherRead(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		p, friend := b.addPartner()
		photo := b.write("photo", "p")
		b.mustRun(friend)
		synctest.Wait()
		driver := b.drivers[Partner]
		driver.OpenArchive = func(context.Context, Target) (format.Source, func() error, error) {
			return brokenObjects{p}, func() error { return nil }, nil
		}
		b.Register(Partner, driver)
		err := b.fetch(photo, false)
		wantUnavailable(t, err, "backup.source.unreadable", "Ben")
		if !errors.Is(err, raftnode.ErrArchivePartlyUnavailable) {
			t.Errorf("%v would pause the whole restore", err)
		}
	})
}

func TestArchive_LeavesTheTargetsOfOtherBoxesToThem(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		dir := b.add(Target{Kind: Directory})
		photo := b.write("photo", "p")
		b.mustRun(dir)
		other := b.addSecondBox()
		err := other.fetch(photo, true)
		wantUnavailable(t, err, "backup.source.elsewhere", "mill")
		if !errors.Is(err, raftnode.ErrArchiveElsewhere) {
			t.Errorf("%v does not make the node ask the other box", err)
		}

		testkit.Must(t, b.Update(t.Context(), dir.ID, func(t *Target) { t.Box = identtest.Key(9).BoxID() }))
		wantUnavailable(t, other.fetch(photo, true), "backup.error.box-left", dir.Path)
	})
}

func TestArchive_CallsNothingMissingWithoutTheVaultsSecret(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		b.addPartner()
		stranger := startFakeBox(t, b.Peer(identtest.Key(2)))
		if err := stranger.fetch(unknownChunk, true); err == nil || errors.Is(err, chunk.ErrMissing) {
			t.Errorf("got %v", err)
		}
	})
}

func TestArchive_SharesADiskWithBackupsAndLetsItGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBox(t)
		b.Register(Disk, PlugInDisk("blue", t.TempDir(), b.cfg.Uptime))
		b.runArchive()
		disk := b.add(Target{Kind: Disk, Name: "Blue", VolumeID: "blue"})
		wantMissing(t, b.fetch(unknownChunk, true)) // the disk has no backup yet
		photo := b.write("photo", "p")
		b.mustRun(disk)

		ctx, cancel := context.WithCancel(t.Context())
		var reader sync.WaitGroup
		reader.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(time.Second) {
				if err := b.fetch(photo, false); err != nil {
					t.Error(err)
				}
			}
		})
		time.Sleep(time.Minute)
		b.write("another", "a")
		b.mustRun(disk)
		testkit.Must(t, b.Check(t.Context(), disk.ID))
		time.Sleep(time.Minute)
		cancel()
		reader.Wait()
		time.Sleep(localIdleTime + time.Second)
		connection := b.findSource(disk.ID).connection
		connection.mu.Lock()
		if connection.current != nil {
			t.Error("the idle disk stays mounted")
		}
		connection.mu.Unlock()

		b.add(Target{Kind: Disk, Name: "Red", VolumeID: "red"})
		wantUnavailable(t, b.fetch(unknownChunk, true), "backup.source.plug-in", "Red")
	})
}

func TestArchive_OneBoxDownloadsFromAPartnerAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFakeBox(t)
		p, friend := a.addPartner()
		photo := a.write("photo", "p")
		a.mustRun(friend)
		b := a.addSecondBox()
		b.connect(p)
		burnA := a.runArchive()
		b.runArchive()

		for range 60 {
			testkit.Must(t, a.fetch(photo, false))
			if err := b.fetch(photo, false); err != ErrFetchedElsewhere {
				t.Fatalf("the second box got %v", err)
			}
			time.Sleep(20 * time.Second)
		}
		if !b.isLineBusy(friend) {
			t.Error("the second box would check the backup during the download")
		}
		testkit.Must(t, b.fetch(photo, true))

		a.IsPartitioned.Store(true) // it cannot release the lease
		burnA()
		a.IsPartitioned.Store(false)
		testkit.Eventually(t, 5*time.Minute, 10*time.Second, func() error { return b.fetch(photo, false) })
		time.Sleep(downloadLeaseIdleTime + time.Second)
		if lease := b.downloadLease(friend.ID); lease != (circlestate.Lease{}) {
			t.Errorf("the idle box keeps the lease: %+v", lease)
		}
	})
}

func TestRun_KeepsAwaitedChunksForYearsWithoutDownloadingThem(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		dir := b.add(Target{Kind: Directory})
		photo := b.write("photo", "p")
		b.mustRun(dir)
		delete(b.chunks, photo)
		b.awaitedFiles.Store(1)
		var last status.Backup
		for range 20 {
			time.Sleep(40 * day)
			last = b.mustRun(dir)
		}
		testkit.Must(t, b.Prune(t.Context(), dir.ID, true, anna))
		testkit.Must(t, b.fetch(photo, false))
		if last.UnreadableFiles+last.LostFiles > 0 || len(b.snapshots(dir)) != 1 {
			t.Errorf("%d backups are left: %s", len(b.snapshots(dir)), last.Description)
		}
	})
}

func TestPrune_KeepsTheEarlierBackupThatARestoreNeeds(t *testing.T) {
	withArchive(t, func(t *testing.T, b *fakeBox) {
		b.cfg.RestoreMaterial = func(kv.Reader) ([]byte, error) { return []byte(identtest.Key(9).BoxID()), nil } // the burnt box
		dir := b.add(Target{Kind: Directory})
		photo := b.write("photo", "p")
		b.mustRun(dir)
		restored := b.files["photo"]
		b.write("photo", "encrypted by malware")
		time.Sleep(day)
		b.mustRun(dir)

		time.Sleep(40 * day)
		b.cfg.RestoreMaterial = func(kv.Reader) ([]byte, error) { return []byte(b.Key.BoxID()), nil }
		b.files["photo"] = restored
		b.isRestoring.Store(true) // the backlog is empty while another house is offline, or the disk is full
		wantCode(t, b.Prune(t.Context(), dir.ID, true, anna), "backup-still-needed")
		b.isRestoring.Store(false)
		b.awaitedFiles.Store(1)
		wantCode(t, b.Prune(t.Context(), dir.ID, true, anna), "backup-still-needed")
		testkit.Must(t, b.fetch(photo, false))

		b.mustRun(dir)
		testkit.Must(t, b.Prune(t.Context(), dir.ID, true, anna))
		testkit.Must(t, b.fetch(photo, false))
		if n := len(b.snapshots(dir)); n != 1 {
			t.Errorf("%d backups are left after one of the restored box", n)
		}
	})
}
