//go:build long

package backups_test

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/backupfs"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/backups/extract"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// The tests in this file check the table "Who sees what comes back" in DESIGN.md.

// tableRoles has the people of the table, in the order in which its cells name them.
var tableRoles = []struct{ role, login string }{{"owner", "robin"}, {"member", "mia"}, {"partner", "sam"}, {"keeper", "anna"}}

// tableFile is the file that stands for a row.
type tableFile struct {
	row, path                     string
	isInAlbum                     bool // the member has uploaded it
	isHiddenBefore, isHiddenAfter bool
}

var tableFiles = []tableFile{
	{row: "A private document", path: "/Private/diary.txt"},
	{row: "A document in a shared folder", path: "/Shared/plan.txt"},
	{row: "A photo in a shared folder", path: "/Shared/beach.jpg"},
	{row: "The same, hidden before the backup", path: "/Shared/early.jpg", isHiddenBefore: true},
	{row: "The same, hidden after the backup", path: "/Shared/late.jpg", isHiddenAfter: true},
	{row: "A photo in a folder that is left out of Photos", path: "/Scans/passport.jpg"},
	{row: "The member's photo in the owner's album", path: "/picnic.jpg", isInAlbum: true},
	{row: "That photo, hidden before the backup", path: "/first.jpg", isInAlbum: true, isHiddenBefore: true},
	{row: "That photo, hidden after the backup", path: "/second.jpg", isInAlbum: true, isHiddenAfter: true},
}

// wantColumn compares a column of the table with the cells that observe returns.
func wantColumn(t *testing.T, column string, observe func(tableFile) string) {
	t.Helper()
	_, section, _ := strings.Cut(string(testkit.Value(os.ReadFile("DESIGN.md"))), "readers_long_test.go") // the table follows this name
	section, _, _ = strings.Cut(section, "\n## ")
	var table [][]string
	for line := range strings.Lines(section) {
		if strings.HasPrefix(line, "| ") {
			table = append(table, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	if len(table) != 1+len(tableFiles) || !slices.Contains(table[0], column) {
		t.Fatalf("the table lacks the column %q, or has other rows than this test: %q", column, table)
	}
	for i, file := range tableFiles {
		row := table[1+i]
		want := row[slices.Index(table[0], column)]
		if got := observe(file); row[0] != file.row || got != want {
			t.Errorf("%s: %q is seen by %s; the table has %q and %s", column, file.row, got, row[0], want)
		}
	}
}

// cellOf returns the cell that names the people who see a file.
func cellOf(sees func(login string) bool) string {
	var roles []string
	for _, r := range tableRoles {
		if sees(r.login) {
			roles = append(roles, r.role)
		}
	}
	if len(roles) == 0 {
		return "nobody"
	}
	return strings.Join(roles, ", ")
}

// shareAsInTable adds the member and the partner, and gives them their access.
func (e browseEnv) shareAsInTable() album.Album {
	ctx, albums, robin := e.t.Context(), albumsOf(e.box), e.files("robin").Account()
	e.box.AddAccount("mia")
	e.box.AddAccount("sam")
	testkit.Value(e.files("robin").EnsureFolder(ctx, "/Shared"))
	e.shareWithMember("/Shared")
	must(e.t, albums.ShareLibrary(ctx, robin, e.files("sam").Account(), time.Time{}))
	summer := testkit.Value(albums.CreateAlbum(ctx, robin, album.CreateOptions{Title: "Summer"}))
	member := circlestate.SpaceMember{Account: e.files("mia").Account(), Permission: circlestate.PermissionAdd}
	must(e.t, albums.SetMemberPermission(ctx, robin, summer.SpaceName, member))
	return summer
}

func (e browseEnv) shareWithMember(folder string) {
	viewer := circlestate.SpaceMember{Account: e.files("mia").Account(), Permission: circlestate.PermissionView}
	testkit.Value(albumsOf(e.box).ShareFolder(e.t.Context(), e.files("robin").Account(), folder, []circlestate.SpaceMember{viewer}))
}

func (e albumEnv) hide(files *space.FS, at string) {
	props := map[string][]byte{photometa.VisibilityProp: photometa.Hidden.Value()}
	testkit.Value(files.SetProps(e.t.Context(), at, props, space.WriteOptions{}))
}

// backUpTableFiles writes the files of the table, makes a backup, and hides some of them afterwards.
func (e albumEnv) backUpTableFiles() {
	viewFor := func(file tableFile) *space.FS {
		if file.isInAlbum {
			return e.viewOf("mia")
		}
		return e.files("robin")
	}
	for i, file := range tableFiles {
		content := phototest.Photo{ColourSeed: i, TakenAt: time.Date(1999, 5, 1, 12, i, 0, 0, time.UTC)}.JPEG()
		if path.Ext(file.path) == ".txt" {
			content = []byte(file.row)
		}
		testkit.Value(viewFor(file).EnsureFolder(e.t.Context(), path.Dir(file.path)))
		testkit.Value(viewFor(file).Put(e.t.Context(), file.path, bytes.NewReader(content), space.PutOptions{}))
		if file.isHiddenBefore {
			e.hide(viewFor(file), file.path)
		}
	}
	e.setProp("robin", "/Scans", audience.NotInPhotosProp, []byte("1"))
	e.backUp()
	for _, file := range tableFiles {
		if file.isHiddenAfter {
			e.hide(viewFor(file), file.path)
		}
	}
}

// sighting is a file that a user finds in a space or folder that they can open, or in a partner's photos.
type sighting struct {
	login, name string
	node        catalog.NodeID // zero for a partner's photo
}

func (e browseEnv) crawl() (found []sighting) {
	time.Sleep(2 * time.Minute) // the box reads the dates of new photos
	for _, r := range tableRoles {
		user := e.files(r.login).Account()
		spaces := circlestate.Read(e.box.RaftNode(), func(v circlestate.View) []circlestate.Space {
			return slices.Concat(v.SpacesOf(user), v.FolderShares(user))
		})
		for _, sp := range spaces {
			files := testkit.Value(e.box.Space(e.t.Context(), user, sp.Name))
			must(e.t, files.WalkFiles(e.t.Context(), "/", func(file space.Info) {
				found = append(found, sighting{r.login, file.Name, file.NodeID})
			}))
		}
	}
	library := e.box.LoggedInBrowser("sam").Get("/photos?with=" + string(e.files("robin").Account()))
	for _, address := range strings.Split(library.Body, `href="/photo/`)[1:] {
		file, _, _ := strings.Cut(address, ".jpg")
		found = append(found, sighting{login: "sam", name: path.Base(file) + ".jpg"})
	}
	return found
}

// wantReadersOfNewFiles checks a column against the files that have appeared since an earlier crawl.
func (e browseEnv) wantReadersOfNewFiles(column string, earlier []sighting) {
	e.t.Helper()
	found := slices.DeleteFunc(e.crawl(), func(s sighting) bool {
		return slices.ContainsFunc(earlier, func(old sighting) bool { return old.node == s.node && old.name == s.name })
	})
	wantColumn(e.t, column, func(file tableFile) string {
		return cellOf(func(login string) bool {
			return slices.ContainsFunc(found, func(s sighting) bool { return s.login == login && s.name == path.Base(file.path) })
		})
	})
}

// findsInBackup reports whether a user can find a file in the only backup, or download it.
func (e albumEnv) findsInBackup(login string, file tableFile) bool {
	found := e.list(backupapi.BackupFilesRequest{As: login, Search: path.Base(file.path)})
	key := ""
	if file.isInAlbum {
		key = e.album.ID.String()
	}
	item := found.Backups[0].ID + ":" + key + ":" + file.path + ":"
	download := e.box.LoggedInBrowser(login).Get("/backups/fetch/download?item=" + url.QueryEscape(item))
	if isSent := download.Header.Get("Content-Disposition") != ""; isSent != (len(found.Entries) > 0) {
		e.t.Errorf("%s finds %+v, but can download it: %v", login, found.Entries, isSent)
	}
	return len(found.Entries) > 0
}

// fetchEverything makes everybody fetch their own files and the album.
func (e browseEnv) fetchEverything() {
	for _, r := range tableRoles {
		e.fetchPath(r.login, "/")
		e.fetchPath(r.login, "Summer")
	}
}

func wantExtractionColumn(t *testing.T, dir backupstest.Directory) {
	found, temp := backupstest.NewRestoration(t, dir, "").Backup, t.TempDir()
	b := testkit.Value(backupfs.Open(t.Context(), found.Source, found.Newest(), filepath.Join(temp, "state")))
	defer b.Close()
	must(t, b.ReadAccounts(t.Context()))
	tree := extract.Tree(b, temp, i18n.English())
	wantColumn(t, "Extraction", func(file tableFile) string {
		folder := "/robin/Files"
		if file.isInAlbum {
			folder = "/robin/Albums/Summer"
		}
		r, _, err := tree.Open(t.Context(), folder+file.path, false)
		if err != nil {
			return "nobody"
		}
		r.Close()
		return "code holder"
	})
}

func TestReaders_OfListingsFetchesExtractionsAndRestores(t *testing.T) {
	withBrowseEnv(t, func(env browseEnv) {
		e := albumEnv{env, env.shareAsInTable()}
		t, ctx := e.t, e.t.Context()
		dir := backupstest.AddDirectory(t, e.box)
		e.backUpTableFiles()
		wantColumn(t, "Browsing", func(file tableFile) string {
			return cellOf(func(login string) bool { return e.findsInBackup(login, file) })
		})
		wantExtractionColumn(t, dir)
		restored := backupstest.NewRestoration(t, dir, "").Backup.Newest()

		for _, file := range tableFiles {
			if !file.isInAlbum { // the partner's page does not tell a copy from its original
				testkit.Value(e.files("robin").Remove(ctx, file.path, space.WriteOptions{}))
			}
		}
		originals := e.crawl()
		top := e.fetchPath("robin", "/").Folder
		e.fetchEverything()
		e.wantReadersOfNewFiles("Fetch", originals)
		personal := e.files("robin").Identity().Shard
		if hidden := testkit.Value(albumsOf(e.box).ListBroughtBack(ctx, e.files("robin").Account(), personal)); len(hidden) > 0 {
			t.Errorf("the fetch has hidden photos that nobody else could see: %+v", hidden)
		}

		for _, name := range e.namesIn("robin", top) {
			testkit.Value(e.files("robin").Remove(ctx, space.Join(top, name), space.WriteOptions{}))
		}
		e.shareWithMember(top)
		e.fetchEverything()
		e.wantReadersOfNewFiles("Fetch into a shared folder", originals)

		appliancetest.DestroyAll(e.Env)
		if newest := backupstest.NewRestoration(t, dir, "").Backup.Newest(); newest.Sequence != restored.Sequence {
			t.Fatal("the box has made a second backup")
		}
		e.box = backupstest.RestoreOntoNewBox(t, e.Env, "new", dir, backupstest.AsKeeper("anna"))
		e.wantReadersOfNewFiles("Restore", nil)
	})
}

// Only Oak gets the files. It backs them up and burns.
func TestReaders_OfLostFiles(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		mill, oak := browseEnv{v.Env, v.T, boxes[0]}, browseEnv{v.Env, v.T, boxes[1]}
		summer := mill.shareAsInTable()
		dir := backupstest.AddDirectory(v.T, oak.box)
		oak.box.Core().Vault.WaitUntilSecretShared(v.T.Context()) // Mill needs it to add the disk later
		v.WaitForReplication(2, 5*time.Minute)
		mill.box.Stop()
		time.Sleep(time.Minute)
		albumEnv{oak, summer}.backUpTableFiles()
		oak.box.Destroy()
		mill.box.Start()
		time.Sleep(time.Minute)
		mill.takeOver("oak house")

		testkit.Value(backupsOf(mill.box).Add(v.T.Context(), backup.Target{Kind: backup.Directory, Path: dir.Path}))
		albumEnv{mill, summer}.recoverSpacesOfRobin()
		mill.wantReadersOfNewFiles("Lost files", nil)
	})
}

// backUpWithheldPhotos backs up an album in which the member has commented on photos and then hidden them.
// It returns their contents, which are small enough to lie in the file list.
func (e albumEnv) backUpWithheldPhotos() (photos [][]byte, damage damageEnv) {
	t, ctx, mia := e.t, e.t.Context(), e.viewOf("mia")
	for i := range 20 {
		at := fmt.Sprintf("/secret%d.jpg", i)
		photos = append(photos, appliancetest.RandomBytes(byte(i), 12_000))
		testkit.Value(mia.Put(ctx, at, bytes.NewReader(photos[i]), space.PutOptions{}))
		reactions := testkit.Value(album.NewReactionStore(albumsOf(e.box), time.Now).ForFile(ctx, mia.Account(), e.album.SpaceName, at))
		must(t, reactions.AddComment(ctx, "Please take this down", time.Now()))
		e.hide(mia, at)
	}
	damage = damageEnv{t: t, dir: backupstest.AddDirectory(t, e.box)}
	e.backUp()
	return photos, damage
}

func TestReaders_FindNoTraceOfAWithheldPhoto(t *testing.T) {
	withBrowseEnv(t, func(env browseEnv) {
		e := albumEnv{env, env.shareAsInTable()}
		t := e.t
		e.backUpWithheldPhotos()

		for _, at := range []string{"Summer", "Summer/" + space.ReactionsFolder} {
			if got := pathsOf(e.list(backupapi.BackupFilesRequest{As: "robin", Path: at})); len(got) > 0 {
				t.Errorf("the backup lists %q in %s", got, at)
			}
			if f := e.fetchPath("robin", at); f.Files > 0 {
				t.Errorf("a fetch of %s has copied %d files with comments", at, f.Files)
			}
		}
		withheld, absent := e.fetchPath("robin", "Summer/secret1.jpg"), e.fetchPath("robin", "Summer/secretX.jpg")
		if strings.ReplaceAll(withheld.Failure, "secret1", "secretX") != absent.Failure {
			t.Errorf("a withheld name gives %q, but an absent one %q", withheld.Failure, absent.Failure)
		}
	})
}

// The borders between the pieces of a list differ from run to run, so the test loses each piece in turn.
// The first ones have the names, without which a comment ends up outside its folder.
func TestReaders_GetNothingWithheldFromADamagedList(t *testing.T) {
	withBrowseEnv(t, func(env browseEnv) {
		e := albumEnv{env, env.shareAsInTable()}
		t, ctx, mia := e.t, e.t.Context(), e.viewOf("mia")
		photos, damage := e.backUpWithheldPhotos()
		saved := damage.lists(0)
		mostMissing := 0
		for i, h := range testkit.Value(saved.Objects.Pieces(ctx, saved.Index.Spaces[e.album.ID])) {
			piece := testkit.Value(saved.Objects.Chunk(ctx, h))
			// A fetch meets the damage when it reads the one photo that the album shows.
			inPiece := slices.IndexFunc(photos, func(photo []byte) bool { return bytes.Contains(piece, photo) })
			shown := fmt.Sprintf("/secret%d.jpg", max(inPiece, 0))
			testkit.Value(mia.SetProps(ctx, shown, map[string][]byte{photometa.VisibilityProp: nil}, space.WriteOptions{}))
			undo := damage.lose(h)
			f := e.fetchPath("robin", "Summer")
			readableCount := 1
			if inPiece >= 0 {
				readableCount = 0
				if f.Failure == "" {
					t.Errorf("piece %d: the fetch does not warn that files may be missing", i)
				}
			}
			if f.Files > readableCount || slices.ContainsFunc(f.Missing, func(at string) bool { return at != shown }) {
				t.Errorf("piece %d: the fetch copies %d files and names %q, but the album shows only %s", i, f.Files, f.Missing, shown)
			}
			mostMissing = max(mostMissing, f.MissingCount)
			undo()
			e.hide(mia, shown)
		}
		if mostMissing < 2 {
			t.Error("no fetch has counted a withheld photo as lost")
		}
	})
}
