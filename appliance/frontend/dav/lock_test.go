package dav

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
)

const lockBody = `<?xml version="1.0"?><D:lockinfo xmlns:D="DAV:"><D:lockscope><D:exclusive/></D:lockscope>` +
	`<D:locktype><D:write/></D:locktype><D:owner><D:href>mailto:anna &amp; co</D:href></D:owner></D:lockinfo>`

// mustLock takes a lock and returns its token.
func (s *testServer) mustLock(path string, headers ...string) string {
	s.t.Helper()
	a := s.doRequest("LOCK", path, lockBody, headers...)
	if a.StatusCode != 200 && a.StatusCode != 201 {
		s.t.Fatalf("LOCK %s: got %d %s", path, a.StatusCode, a.Body)
	}
	return strings.Trim(a.Header.Get("Lock-Token"), "<>")
}

func TestLock_BlocksWritesWithoutToken(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "one")
	token := d.mustLock("/a", "Timeout: Second-600")
	d.expectStatus(423, "PUT", "/a", "x")
	d.expectStatus(423, "DELETE", "/a", "")
	d.expectStatus(423, "MOVE", "/a", "", "Destination: "+d.url+"/b")
	d.expectStatus(423, "PROPPATCH", "/a", `<D:propertyupdate xmlns:D="DAV:"><D:set><D:prop><x xmlns="u">1</x></D:prop></D:set></D:propertyupdate>`)
	d.expectStatus(423, "LOCK", "/a", lockBody)
	d.expectStatus(201, "COPY", "/a", "", "Destination: "+d.url+"/copy")
	d.expectStatus(423, "COPY", "/copy", "", "Destination: "+d.url+"/a")
	d.expectStatus(204, "PUT", "/a", "two", "If: (<"+token+">)")
	d.expectStatus(412, "PUT", "/a", "x", "If: (<urn:uuid:0>)")
	d.expectStatus(204, "UNLOCK", "/a", "", "Lock-Token: <"+token+">")
	d.expectStatus(409, "UNLOCK", "/a", "", "Lock-Token: <"+token+">")
	d.expectStatus(400, "UNLOCK", "/a", "", "Lock-Token: "+token)
	d.expectStatus(204, "PUT", "/a", "three")
}

func TestLock_Directory(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/dir", "")
	d.expectStatus(201, "PUT", "/dir/f", "one")
	token := d.mustLock("/dir")
	d.expectStatus(423, "PUT", "/dir/f", "x")
	d.expectStatus(423, "PUT", "/dir/new", "x")
	d.expectStatus(423, "LOCK", "/dir/f", lockBody)
	d.expectStatus(201, "PUT", "/dir/new", "x", "If: <"+d.url+"/dir> (<"+token+">)")
	d.expectStatus(204, "UNLOCK", "/dir/f", "", "Lock-Token: <"+token+">")

	token = d.mustLock("/dir", "Depth: 0")
	d.expectStatus(204, "PUT", "/dir/f", "x")
	d.expectStatus(423, "PUT", "/dir/new2", "x")
	d.expectStatus(423, "DELETE", "/dir/f", "")
	d.expectStatus(204, "DELETE", "/dir/f", "", "If: <"+d.url+"/dir> (<"+token+">)")
	d.expectStatus(204, "UNLOCK", "/dir", "", "Lock-Token: <"+token+">")

	token = d.mustLock("/dir/new")
	d.expectStatus(423, "LOCK", "/dir", lockBody, "Depth: infinity")
	d.expectStatus(423, "DELETE", "/dir", "")
	d.expectStatus(204, "DELETE", "/dir", "", "If: <"+d.url+"/dir/new> (<"+token+">)")
}

func TestLock_CreatesMissingFile(t *testing.T) {
	d := newTestServer(t)
	a := d.expectStatus(201, "LOCK", "/new", lockBody)
	d.expectBody("/new", "")
	a.WantHTML("mailto:anna &amp; co", "<D:href>/dav/anna/new</D:href>")
	d.expectStatus(409, "LOCK", "/none/new", lockBody)
}

func TestLock_RejectsInvalidRequests(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	d.expectStatus(400, "LOCK", "/a", "<nonsense/>")
	d.expectStatus(400, "LOCK", "/a", lockBody, "Depth: 1")
	d.expectStatus(400, "LOCK", "/a", lockBody, "Timeout: soon")
	d.expectStatus(501, "LOCK", "/a", strings.Replace(lockBody, "exclusive", "shared", 1))
	d.expectStatus(400, "LOCK", "/a", strings.Replace(lockBody, "anna", strings.Repeat("x", 600), 1))
	d.expectStatus(400, "LOCK", "/a", "")
	d.expectStatus(412, "LOCK", "/a", "", "If: (<urn:uuid:0>)")
	d.expectStatus(204, "PUT", "/a", "x")
}

func TestLock_RefreshAndDiscovery(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	token := d.mustLock("/a", "Timeout: Second-60")
	d.expectStatus(200, "LOCK", "/a", "", "If: (<"+token+">)", "Timeout: Second-600").WantHTML("Second-600", token)
	d.expectStatus(207, "PROPFIND", "/a", `<D:propfind xmlns:D="DAV:"><D:prop><D:lockdiscovery/></D:prop></D:propfind>`, "Depth: 0").WantHTML(token)
}

func TestLock_Expires(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	d.mustLock("/a", "Timeout: Second-60")
	d.store.AdvanceClock(59 * time.Second)
	d.expectStatus(423, "PUT", "/a", "x")
	d.store.AdvanceClock(2 * time.Second)
	d.expectStatus(204, "PUT", "/a", "x")
}

// TestLock_SurvivesHandlerRestart checks that a WebDAV lock is stored with the space's file
// metadata and not in the handler's memory, so that a restarted box or another box knows about it.
func TestLock_SurvivesHandlerRestart(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "x")
	token := d.mustLock("/a")
	again := startTestServer(t, d.store, d.cfg)
	again.expectStatus(423, "PUT", "/a", "x")
	again.expectStatus(204, "PUT", "/a", "x", "If: (<"+token+">)")
	again.expectStatus(204, "UNLOCK", "/a", "", "Lock-Token: <"+token+">")
}

func TestParseLockTimeout(t *testing.T) {
	for in, want := range map[string]time.Duration{
		"": time.Hour, "Infinite": time.Hour, "Second-600": 10 * time.Minute, "Second-4100000000": time.Hour,
		"Infinite, Second-10": time.Hour, "Second-0": time.Second,
	} {
		if got, err := parseLockTimeout(in); err != nil || got != want {
			t.Errorf("%q: got %v, %v", in, got, err)
		}
	}
	for _, in := range []string{"soon", "Second-", "Second--1", "Second-99999999999"} {
		if got, err := parseLockTimeout(in); err == nil {
			t.Errorf("%q: got %v", in, got)
		}
	}
}

// TestLock_StaysWithPathAfterRename simulates a client that writes a new file, renames it over the
// old one and saves again. Editors, sed -i and rsync do this in a mounted folder. The lock on the
// temporary name must end, and the lock on the destination path must apply to the file that is now
// there.
func TestLock_StaysWithPathAfterRename(t *testing.T) {
	runAtBothFormatLevels(t, checkLockStaysWithPath)
}

func checkLockStaysWithPath(t *testing.T, d *testServer) {
	lock := func(path string) string {
		a := d.doRequest("LOCK", path, lockBody, "Timeout: Second-300", "Depth: 0")
		if a.StatusCode != 200 && a.StatusCode != 201 {
			t.Fatalf("LOCK %s: got %d %s", path, a.StatusCode, a.Body)
		}
		return a.Header.Get("Lock-Token")
	}
	d.expectStatus(201, "PUT", "/file", "one")
	old := lock("/file")
	for _, text := range []string{"two", "three", "four"} {
		fresh := lock("/new")
		d.expectStatus(204, "PUT", "/new", text, "If: ("+fresh+")")
		d.expectStatus(204, "MOVE", "/new", "", "Destination: "+d.url+"/file", "If: <"+d.url+"/new> ("+fresh+") <"+d.url+"/file> ("+old+")")
		d.expectBody("/file", text)
		d.expectStatus(423, "PUT", "/file", "somebody else's")
		d.expectStatus(204, "PUT", "/file", text+" and more", "If: ("+old+")")
		d.expectBody("/file", text+" and more")
		d.expectStatus(409, "UNLOCK", "/new", "", "Lock-Token: "+fresh)
		d.expectStatus(201, "PUT", "/new", "free")
		d.expectStatus(204, "DELETE", "/new", "")
	}
	d.expectStatus(204, "UNLOCK", "/file", "", "Lock-Token: "+old)
	d.expectStatus(204, "PUT", "/file", "free")
}

// TestLock_InsideMovedFolder checks that when a folder is moved, the locks at the source paths end
// and the locks at the destination paths remain.
func TestLock_InsideMovedFolder(t *testing.T) { runAtBothFormatLevels(t, checkLocksInMovedFolders) }

func checkLocksInMovedFolders(t *testing.T, d *testServer) {
	for _, dir := range []string{"/a", "/b"} {
		d.expectStatus(201, "MKCOL", dir, "")
		d.expectStatus(201, "PUT", dir+"/f", "x")
	}
	sourceToken := d.expectStatus(200, "LOCK", "/a/f", lockBody).Header.Get("Lock-Token")
	destToken := d.expectStatus(200, "LOCK", "/b/f", lockBody).Header.Get("Lock-Token")
	d.expectStatus(204, "MOVE", "/a", "", "Destination: "+d.url+"/b", "If: <"+d.url+"/a/f> ("+sourceToken+") <"+d.url+"/b/f> ("+destToken+")")
	d.expectStatus(423, "PUT", "/b/f", "y")
	d.expectStatus(204, "PUT", "/b/f", "y", "If: ("+destToken+")")
	d.expectStatus(204, "UNLOCK", "/b/f", "", "Lock-Token: "+destToken)
	d.expectStatus(204, "PUT", "/b/f", "z")
}

// TestLock_EndsWhenFileIsDeleted checks that locks end when their files are deleted, so that a file
// restored from the trash is unlocked.
func TestLock_EndsWhenFileIsDeleted(t *testing.T) { runAtBothFormatLevels(t, checkLocksEndOnDelete) }

func checkLocksEndOnDelete(t *testing.T, d *testServer) {
	d.expectStatus(201, "MKCOL", "/a", "")
	d.expectStatus(201, "PUT", "/a/f", "x")
	token := d.mustLock("/a/f")
	d.expectStatus(204, "DELETE", "/a", "", "If: <"+d.url+"/a/f> (<"+token+">)")
	fs := space.New(space.Config{Store: d.store, Account: testAccount, Now: d.store.Now})
	trashed, _, err := fs.ListTrash(t.Context(), "", 1)
	if err != nil || len(trashed) != 1 {
		t.Fatalf("got %v, %v", trashed, err)
	}
	if _, err := fs.RestoreFromTrash(t.Context(), trashed[0].NodeID, space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	d.expectStatus(204, "PUT", "/a/f", "y")
}
