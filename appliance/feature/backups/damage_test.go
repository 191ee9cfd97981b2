//go:build long

package backups_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupfs"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// damageEnv is a box with two backups. Robin's notes are small enough to lie in the file list, and the
// first one has changed between the backups.
type damageEnv struct {
	t     *testing.T
	w     *appliancetest.Env
	mill  *appliancetest.Box
	dir   backupstest.Directory
	notes map[string][]byte
	robin circlestate.Space
}

func withDamageEnv(t *testing.T, fn func(e damageEnv)) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		e := damageEnv{t: v.T, w: v.Env, mill: boxes[0], notes: map[string][]byte{}}
		for i := range 40 {
			e.writeNote(i, byte(i))
		}
		e.mill.MustWrite("anna", "/diary", []byte("diary"))
		e.dir = backupstest.AddDirectory(e.t, e.mill)
		backupstest.MustRun(e.t, e.mill)
		time.Sleep(time.Hour)
		e.writeNote(0, 100)
		e.mill.AddAccount("sam")
		backupstest.MustRun(e.t, e.mill)
		e.robin = appliancetest.ReadCircleState(e.t, e.mill, func(v circlestate.View) circlestate.Space {
			a, _ := v.AccountByName("robin")
			return circlestate.Space{ID: a.PersonalSpace, OwnerID: a.ID}
		})
		fn(e)
	})
}

func (e damageEnv) writeNote(n int, seed byte) {
	path := fmt.Sprintf("/note%d", n)
	e.notes[path] = appliancetest.RandomBytes(seed, 12_000)
	e.mill.MustWrite("robin", path, e.notes[path])
}

func (e damageEnv) lists(date int) *backupfs.Backup {
	b := backupstest.NewRestoration(e.t, e.dir, "").Backup
	return testkit.Value(backupfs.Open(e.t.Context(), b.Source, b.Snapshots[date], ""))
}

// chunksOf returns the chunks of a stream, with its hash list.
func (e damageEnv) chunksOf(s format.Stream) []chunk.Hash {
	return slices.Concat(s, testkit.Value(e.lists(1).Objects.Pieces(e.t.Context(), s)))
}

// lose removes both objects of a list's chunk. A backup without second copies is like that after it
// has lost one.
func (e damageEnv) lose(h chunk.Hash) (undo func()) {
	b := backupstest.NewRestoration(e.t, e.dir, "").Backup
	var paths []string
	recorder := faultySource{b.Source, func(name format.Name) error {
		paths = append(paths, filepath.Join(e.dir.Path, "objects", name.String()[:2], name.String()))
		return nil
	}}
	_, _, err := format.NewReader(recorder, b.Newest().Keys).Inspect(e.t.Context(), h, true)
	must(e.t, err)
	return hideFiles(e.t, paths...)
}

// loseFileChunk removes the object with a chunk of a file from the store below root.
func (e damageEnv) loseFileChunk(h chunk.Hash, root string) {
	must(e.t, os.Remove(e.pathOfChunk(h, root)))
}

// pathOfChunk returns the file that holds a chunk in the backup below root.
func (e damageEnv) pathOfChunk(h chunk.Hash, root string) string {
	b := backupstest.NewRestoration(e.t, e.dir, "").Backup
	var object string
	recorder := faultySource{b.Source, func(name format.Name) error {
		object = name.String()
		return nil
	}}
	testkit.Value(format.NewReader(recorder, b.Newest().Keys).Chunk(e.t.Context(), h))
	return filepath.Join(store.Find(root)[0], "objects", object[:2], object)
}

func hideFiles(t *testing.T, paths ...string) (undo func()) {
	away := t.TempDir()
	for _, path := range paths {
		must(t, os.Rename(path, filepath.Join(away, filepath.Base(path))))
	}
	return func() {
		for _, path := range paths {
			must(t, os.Rename(filepath.Join(away, filepath.Base(path)), path))
		}
	}
}

// extractNotes returns the notes that are missing or differ in the newest backup.
func (e damageEnv) extractNotes() (wrong []string, losses backupfs.Losses) {
	ctx := e.t.Context()
	found := backupstest.NewRestoration(e.t, e.dir, "").Backup
	b, err := backupfs.Open(ctx, found.Source, found.Newest(), filepath.Join(e.t.TempDir(), "state"))
	must(e.t, err)
	defer b.Close()
	must(e.t, b.ReadAccounts(ctx))
	for _, path := range slices.Sorted(maps.Keys(e.notes)) {
		var got []byte
		if file, err := b.Files(e.robin).Open(ctx, path); err == nil {
			got = testkit.Value(io.ReadAll(file))
			file.Close()
		}
		if !bytes.Equal(got, e.notes[path]) {
			wrong = append(wrong, "robin"+path)
		}
	}
	return wrong, b.Losses()
}

// restore restores the newest backup onto a new box, which it does not start.
func (e damageEnv) restore(name string) (*appliancetest.Box, backupfs.Losses) {
	b := e.w.AddStoppedBox(name, "", e.w.Net.AddMachine())
	r := backupstest.NewRestoration(e.t, e.dir, b.StateDir)
	must(e.t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
	losses, err := r.DownloadFrom(r.Backup.Source)
	must(e.t, err)
	again, err := r.DownloadFrom(r.Backup.Source)
	if must(e.t, err); fmt.Sprint(again) != fmt.Sprint(losses) {
		e.t.Errorf("a resumed download reports %+v instead of %+v", again, losses)
	}
	return b, losses
}

// pieceWithNote returns the piece of Robin's newest list that has the content of a note.
func (e damageEnv) pieceWithNote(path string) chunk.Hash {
	lists := e.lists(1)
	pieces := e.chunksOf(lists.Index.Spaces[e.robin.ID])
	return pieces[slices.IndexFunc(pieces, func(h chunk.Hash) bool {
		return bytes.Contains(testkit.Value(lists.Objects.Chunk(e.t.Context(), h)), e.notes[path])
	})]
}

// sharedPiece returns a piece with notes that both backups need, and one of these notes.
func (e damageEnv) sharedPiece() (chunk.Hash, string) {
	older := e.chunksOf(e.lists(0).Index.Spaces[e.robin.ID])
	for _, path := range slices.Sorted(maps.Keys(e.notes)) {
		if h := e.pieceWithNote(path); slices.Contains(older, h) {
			return h, path
		}
	}
	e.t.Fatal("the backups share no piece")
	return chunk.Hash{}, ""
}

func TestBackupDamage_NoSingleFileCostsAList(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		appliancetest.DestroyAll(e.w)
		for _, path := range testkit.Value(filepath.Glob(e.dir.Path + "/objects/*/*")) {
			undo := hideFiles(e.t, path)
			if wrong, losses := e.extractNotes(); len(wrong) > 0 || !losses.IsZero() {
				e.t.Errorf("without %s, %v are wrong: %+v", path, wrong, losses)
			}
			undo()
		}
		for _, path := range testkit.Value(filepath.Glob(e.dir.Path + "/snapshots/*")) {
			must(e.t, os.Truncate(path, 100))
		}
		b, losses := e.restore("new")
		if !losses.IsZero() {
			e.t.Errorf("with damaged headers, the losses are %+v", losses)
		}
		b.Start()
		b.MustHaveFile("robin", "/note0", e.notes["/note0"])
	})
}

func TestBackupDamage_HashListOfALargeFileHasACopy(t *testing.T) {
	files := map[string][]byte{"/film": make([]byte, (manifest.MaxHashesInContent+1)*chunk.MaxSize)}
	withBackup(t, files, func(t *testing.T, _ *appliancetest.Env, dir backupstest.Directory) {
		piece := chunk.Sum(make([]byte, chunk.MaxSize))
		list := bytes.Repeat(piece[:], manifest.MaxHashesInContent+1)
		damageEnv{t: t, dir: dir}.lose(chunk.Sum(list)) // fails unless both objects exist
	})
}

func TestBackupDamage_LostPieceOfAnOlderBackupCostsOnlyItsRecords(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		appliancetest.DestroyAll(e.w)
		pieces := e.chunksOf(e.lists(1).Index.Spaces[e.robin.ID])
		for i, h := range pieces {
			undo := e.lose(h)
			wrong, losses := e.extractNotes()
			named := slices.Concat(losses.Paths, losses.Replaced)
			isUnnamed := func(path string) bool { return !slices.Contains(named, path) }
			if len(wrong) > 30 || slices.ContainsFunc(wrong, isUnnamed) || !slices.Equal(losses.DamagedLists, []string{"robin"}) {
				e.t.Errorf("without piece %d of %d, %v are wrong: %+v", i, len(pieces), wrong, losses)
			}
			undo()
		}

		shared, lostNote := e.sharedPiece()
		changed := e.pieceWithNote("/note0")
		e.lose(shared)
		wrong, _ := e.extractNotes()
		b, losses := e.restore("new")
		if !slices.Equal(losses.Paths, wrong) || !slices.Contains(wrong, "robin"+lostNote) || changed == shared {
			e.t.Errorf("the losses are %+v; want %v", losses, wrong)
		}
		b.Start()
		b.WaitSettled()
		b.MustHaveFile("anna", "/diary", []byte("diary"))
		for path, want := range e.notes {
			if !slices.Contains(wrong, "robin"+path) {
				b.MustHaveFile("robin", path, want)
			}
		}
		b.MustWrite("robin", lostNote, []byte("again"))
		b.LoggedInBrowser("robin").Get("/").WantText("@rebuild.review.damaged|name=robin")
		b.LoggedInBrowser("robin").Get("/circle/log").WantText(strings.TrimPrefix(wrong[0], "robin/"), "@eventlog.list-loss~restored backup")
		b.LoggedInBrowser("anna").Get("/").WantText("@rebuild.review.damaged.keeper|n=1")
	})
}

func TestBackupDamage_OwnerOfALostListIsToldThatNothingIsBack(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		appliancetest.DestroyAll(e.w)
		older, newer := e.lists(0), e.lists(1)
		e.lose(older.Index.Spaces[e.robin.ID][0])
		e.lose(newer.Index.Spaces[e.robin.ID][0])
		b, losses := e.restore("new")
		if !slices.Equal(losses.LostSpaces, []string{"robin"}) || losses.FileCount() != 0 || len(losses.SpacesWithLostAndFound) > 0 {
			e.t.Errorf("the losses are %+v", losses)
		}
		b.Start()
		b.WaitSettled()
		b.LoggedInBrowser("robin").Get("/").WantText("@rebuild.review.lost|name=robin", "@rebuild.review.fetch").WantNo("@rebuild.review.text")
		b.LoggedInBrowser("anna").Get("/").WantText("@rebuild.review.lost.keeper|n=1", "@rebuild.review.fetch")
	})
}

func TestBackupDamage_AnotherDateStandsInForTheIndexOrTheAccounts(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		appliancetest.DestroyAll(e.w)
		older, newer := e.lists(0), e.lists(1)
		undo := e.lose(newer.Snapshot.Index[0])
		if _, losses := e.restore("first"); !losses.SkippedTime.Equal(newer.Snapshot.Time) ||
			losses.SkippedNumber != newer.Snapshot.Sequence || losses.UsedNumber != older.Snapshot.Sequence {
			e.t.Errorf("without the index, the losses are %+v", losses)
		}
		undo()

		e.lose(newer.Index.Circle[0])
		if wrong, losses := e.extractNotes(); len(wrong) > 0 || losses.AreAccountsDamaged || !losses.AccountsTime.Equal(older.Snapshot.Time) {
			e.t.Errorf("with the accounts of another date, %v are wrong: %+v", wrong, losses)
		}
		b := e.w.StartBox("second", "", e.w.Net.AddMachine())
		choice := backupstest.OpenRestore(b, e.dir).WantText("The list of accounts in this backup is damaged. Accounts, passwords and settings will be as on")
		choice.Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna"))
		backupstest.RestartAfterRestore(e.w, b)
		b.MustHaveFile("robin", "/note0", e.notes["/note0"])
		b.MustWrite("robin", "/later", []byte("later"))
		b.Destroy()

		e.lose(older.Index.Circle[0])
		found := backupstest.NewRestoration(e.t, e.dir, "").Backup
		rest, err := backupfs.Open(e.t.Context(), found.Source, newer.Snapshot, filepath.Join(e.t.TempDir(), "state"))
		must(e.t, err)
		defer rest.Close()
		must(e.t, rest.ReadAccounts(e.t.Context()))
		isRobins := func(s circlestate.Space) bool { return s.ID == e.robin.ID }
		if !rest.Losses().AreAccountsDamaged || !slices.ContainsFunc(rest.Spaces, isRobins) || rest.Accounts[0].LoginName != "lost+found" {
			e.t.Errorf("without any accounts, an extraction has %v and %v", rest.Accounts, rest.Spaces)
		}
	})
}

func TestBackupDamage_RestoreRepairsTheOnlyCircleState(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		e := damageEnv{t: v.T, w: v.Env, dir: backupstest.AddDirectory(v.T, boxes[0])}
		boxes[0].MustWrite("robin", "/note", []byte("note"))
		backupstest.MustRun(e.t, boxes[0])
		appliancetest.DestroyAll(e.w)
		lost := e.replaceCircleState("robin")
		e.lose(lost)
		b, losses := e.restore("new")
		if !losses.AreAccountsDamaged || !slices.Contains(losses.DamagedAccounts, "robin") {
			e.t.Errorf("the losses are %+v", losses)
		}
		b.Start()
		b.WaitSettled()
		files := testkit.Value(b.Space(e.t.Context(), appliancetest.MustAccountID(e.t, b, "robin"), "robin")) // the password is lost
		if info, err := files.Stat(e.t.Context(), "/note"); err != nil || info.Size != 4 {
			e.t.Errorf("the note has %d bytes: %v", info.Size, err)
		}
	})
}

// replaceCircleState replaces the only backup with one in whose circle state the record of an account
// is a piece of its own, and returns that piece.
func (e damageEnv) replaceCircleState(login string) (piece chunk.Hash) {
	ctx, lists := e.t.Context(), e.lists(0)
	target := testkit.Value(store.Open(store.Config{Dir: e.dir.Path}))
	defer target.Close()
	w := testkit.Value(format.NewWriter(ctx, target, lists.Snapshot.Keys))
	put := func(data []byte) chunk.Hash {
		h := chunk.Sum(data)
		must(e.t, errors.Join(w.PutChunk(h, data), w.PutCopy(h, data)))
		return h
	}
	var hashes []byte
	must(e.t, lists.Objects.Records(ctx, lists.Index.Circle, func(key, value []byte) error {
		record := append(binary.AppendUvarint(nil, uint64(len(key))), key...)
		h := put(append(binary.AppendUvarint(record, uint64(len(value))), value...))
		if key[0] == 0x42 && bytes.Contains(value, []byte(login)) {
			piece = h
		}
		hashes = append(hashes, h[:]...)
		return nil
	}))
	lists.Index.Circle = format.Stream{put(hashes)}
	lists.Snapshot.Sequence++
	testkit.Value(w.Commit(lists.Snapshot, lists.Index))
	must(e.t, os.Remove(testkit.Value(filepath.Glob(e.dir.Path + "/snapshots/*"))[0]))
	return piece
}

func TestBackupDamage_BadSectorCostsOneFileAndAnUnpluggedDiskNone(t *testing.T) {
	files := map[string][]byte{"/a": appliancetest.RandomBytes(1, 200_000), "/b": appliancetest.RandomBytes(2, 400_000)}
	withBackup(t, files, func(t *testing.T, _ *appliancetest.Env, dir backupstest.Directory) {
		r := backupstest.NewRestoration(t, dir, t.TempDir())
		must(t, r.PrepareSnapshot(r.Backup.Newest(), backupstest.AsKeeper("anna")))
		isOfB := func(name format.Name) bool {
			object, _ := r.Backup.Source.Get(t.Context(), name)
			return len(object) > 400_000
		}
		var isUnplugged atomic.Bool
		_, err := r.DownloadFrom(faultySource{r.Backup.Source, func(name format.Name) error {
			if isOfB(name) && !isUnplugged.Swap(true) {
				must(t, os.Rename(dir.Path, dir.Path+".unplugged"))
			}
			return map[bool]error{true: syscall.EIO}[isUnplugged.Load()]
		}})
		wantRefusalCode(t, err, "restore-source-gone")
		must(t, os.Rename(dir.Path+".unplugged", dir.Path))

		failing := faultySource{r.Backup.Source, func(name format.Name) error { return map[bool]error{true: syscall.EIO}[isOfB(name)] }}
		if losses, err := r.DownloadFrom(failing); err != nil || !slices.Equal(losses.Paths, []string{"anna/b"}) {
			t.Errorf("with a bad sector: %+v, %v", losses, err)
		}
		if losses, err := r.DownloadFrom(format.Mirrors{failing, r.Backup.Source}); err != nil || !losses.IsZero() {
			t.Errorf("with a second target: %+v, %v", losses, err)
		}
	})
}

func TestBackupDamage_FetchNamesLostFilesOrTakesThemFromAnotherTarget(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		second := damageEnv{t: e.t, dir: backupstest.AddDirectory(e.t, e.mill)}
		second.dir.Code = e.dir.Code
		must(e.t, backupsOf(e.mill).Run(e.t.Context(), second.dir.Path))
		day := time.Now()
		fetch := func() (f backupapi.BackupFetch) {
			e.mill.LoggedInBrowser("robin").PostForm("/backups/fetch", "day", day.Local().Format("2.1.2006"))
			e.w.WaitUntil("the fetch ends", time.Minute, func() bool {
				f = appliancetest.AtSocket(e.t, e.mill, backupapi.GetBackupFetch, api.UserRequest{As: "robin"})
				return !f.IsRunning
			})
			return f
		}
		shared, lostNote := e.sharedPiece()
		for _, target := range []damageEnv{e, second} { // the fetch may begin with either one
			undo := target.lose(shared)
			f := fetch()
			if f.Failure != "" || f.MissingCount > 0 {
				e.t.Errorf("with one damaged target: %+v", f)
			}
			e.mill.MustHaveFile("robin", f.Folder+lostNote, e.notes[lostNote])
			undo()
		}
		e.lose(shared)
		second.lose(shared)
		if f := fetch(); f.Failure != "" || !slices.Contains(f.Missing, lostNote) || f.Files+f.MissingCount < len(e.notes) {
			e.t.Errorf("with two damaged targets: %+v", f)
		}
	})
}

func TestBackupDamage_FetchSkipsTheBackupsMadeAfterTheRestore(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		other := backupstest.AddDirectory(e.t, e.mill)
		must(e.t, backupsOf(e.mill).Run(e.t.Context(), other.Path))
		appliancetest.DestroyAll(e.w)
		shared, lostNote := e.sharedPiece()
		e.lose(shared)
		time.Sleep(time.Minute)
		b, _ := e.restore("new")
		b.Start()
		b.WaitSettled()
		time.Sleep(time.Minute)
		testkit.Value(backupsOf(b).Add(e.t.Context(), backup.Target{Kind: backup.Directory, Path: other.Path}))
		b.LoggedInBrowser("anna").Get("/backups").WantText("@backup.state.last").WantNo("@backup.state.never")
		backupstest.MustRun(e.t, b)
		fetch := func(fields ...string) (f backupapi.BackupFetch) {
			robin := b.LoggedInBrowser("robin")
			robin.Get("/backups/fetch").WantText("@fetch.before-restore")
			robin.PostForm("/backups/fetch", append(fields, "folder", lostNote)...)
			e.w.WaitUntil("the fetch ends", time.Minute, func() bool {
				f = appliancetest.AtSocket(e.t, b, backupapi.GetBackupFetch, api.UserRequest{As: "robin"})
				return !f.IsRunning
			})
			return f
		}
		if f := fetch(); f.Files > 0 {
			e.t.Fatalf("the newest backup has the lost note: %+v", f)
		}
		b.MustHaveFile("robin", fetch("before-restore", "yes").Folder+lostNote, e.notes[lostNote])
	})
}

func TestBackupDamage_RestoredBoxChecksItsBackupAndASecondBackupSuppliesTheOriginal(t *testing.T) {
	withDamageEnv(t, func(e damageEnv) {
		photo := appliancetest.RandomBytes(200, 200_000)
		e.mill.MustWrite("anna", "/photo", photo)
		other := backupstest.AddDirectory(e.t, e.mill)
		backupstest.MustRun(e.t, e.mill)
		appliancetest.DestroyAll(e.w)
		e.loseFileChunk(chunk.Sum(photo), e.dir.Path)
		time.Sleep(time.Minute)
		b, _ := e.restore("new")
		started := time.Now()
		b.Start()
		e.w.WaitUntil("the backup counts as damaged before any check", time.Minute, func() bool {
			targets := backupsOf(b).Targets()
			return len(targets) == 1 && targets[0].History.IsDamageLeft && targets[0].History.Check.EndedAt.Before(started)
		})
		e.w.WaitUntil("the damaged backup is checked", 15*time.Minute, func() bool {
			targets := backupsOf(b).Targets()
			return len(targets) == 1 && !targets[0].History.Check.EndedAt.Before(started) && targets[0].History.LostFiles > 0
		})
		anna := b.LoggedInBrowser("anna")
		anna.Get("/circle/log").WantNo("@eventlog.backup-removed")

		// The card about the losses goes away as soon as the other backup has supplied the photo.
		home := anna.Get("/").WantText("@rebuild.review.targets")
		isStored := func() bool { // reading the photo would fetch it
			_, err := os.Stat(chunkFile(b, photo))
			return err == nil
		}
		if isStored() {
			e.t.Fatal("the damaged backup has supplied the photo")
		}
		testkit.Value(backupsOf(b).Add(e.t.Context(), backup.Target{Kind: backup.Directory, Path: other.Path}))
		e.w.WaitUntil("the other backup supplies the photo", 5*time.Minute, isStored)
		form := home.Click("@rebuild.review.fetch.button")
		form.WantText("@fetch.repairs").WantHTML(`" selected>`) // the last backup before the restore
		anna.PostForm("/backups/fetch", "item", form.Matches(`name="item" value="([^"]*/photo:)"`)[0])
		anna.WaitForText("/backups/fetch", "@fetch.delete-copy")
		b.MustHaveFile("anna", "/photo", photo)
	})
}

func TestBackupDamage_RestorePageUsesAFolderAndAPartner(t *testing.T) {
	for _, newer := range []backup.Kind{backup.Directory, backup.Partner} {
		withDamageEnv(t, func(e damageEnv) {
			ben := appliancetest.StartBoxWithCircle(e.w, "ben", "Far Away", "Coop", "ben", e.w.Net.AddMachine())
			backupstest.PairAsPartners(e.t, e.w, e.mill, ben, false)
			photo := appliancetest.RandomBytes(200, 200_000)
			e.mill.MustWrite("anna", "/photo", photo)
			backupstest.MustRun(e.t, e.mill)
			time.Sleep(time.Second)
			e.writeNote(1, 101)
			for _, target := range backupsOf(e.mill).Targets() {
				if target.Kind == newer {
					must(e.t, backupsOf(e.mill).Run(e.t.Context(), target.ID))
				}
			}
			e.mill.Destroy()
			e.loseFileChunk(chunk.Sum(photo), map[backup.Kind]string{backup.Directory: e.dir.Path, backup.Partner: ben.StateDir}[newer])

			b := e.w.StartBox("new", "", e.w.Net.AddMachine())
			friend, visitor := ben.LoggedInBrowser("ben"), b.NewBrowser()
			link := backupstest.LinkOnPage(friend.Get("/backups").Click("@backups.stored.last").Submit("@backups.help-restore"))
			form := visitor.Get("/restore")
			path := "/restore/" + form.Submit("@rebuild.continue", "folder", e.dir.Path, "ticket", link, "backup-code", e.dir.Code).Field("id")
			request := friend.WaitForText("/", "@backups.pairing.card").Click("@home.waiting.link")
			backupstest.ConfirmAs(friend, request.Submit("@waiting.yes"), "@admit.button")
			backupstest.WaitForPartnerText(visitor, path, "@rebuild.login").Submit("@rebuild.button", "login", "anna", "password", appliancetest.PasswordFor("anna"))
			backupstest.RestartAfterRestore(e.w, b)
			b.MustHaveFile("anna", "/photo", photo)
			b.MustHaveFile("robin", "/note1", e.notes["/note1"])
			time.Sleep(time.Minute)
			backupstest.MustRun(e.t, b)
			for _, r := range backupsOf(b).Report(i18n.English()) {
				if !r.RolledBackAt.IsZero() {
					e.t.Errorf("with a newer %s: %s", newer, r.Description)
				}
			}
		})
	}
}
