package web

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/files/trash"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

const henPhoto = "a hen in the sun"

// weighed is a space in which all that was removed is henPhoto.
type weighed struct{ *spacetest.Store }

func (weighed) Weigh(_ context.Context, nodes []catalog.NodeID) ([]manifest.Print, int64, error) {
	c := manifest.Content{Size: int64(len(henPhoto)), Inline: []byte(henPhoto)}
	return []manifest.Print{c.Print()}, int64(len(nodes)) * 3e6, nil
}

func (w *world) trash() trash.Trash {
	return trash.Trash{Circle: w.node, Now: time.Now, Open: func(s circlestate.Space) trash.Store { return weighed{w.store(s.Name)} }}
}

func (w *world) decide(c circlestate.Command) {
	w.t.Helper()
	if out, err := w.node.Command(w.t.Context(), c); err != nil || out.Code != circlestate.Done {
		w.t.Fatalf("%q, %v", out.Code, err)
	}
}

// withRemoved is Ada, who has removed two photos, at level 2.
func withRemoved(t *testing.T) (*world, *browser) {
	w, b := ada(t)
	for _, name := range []string{"egg.jpg", "hen.jpg"} {
		b.upload("/files/ada?do=upload", "files", name, henPhoto)
		b.post("/files/ada/" + name + "?do=remove")
	}
	w.decide(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	return w, b
}

func seenIn(body string) string {
	return regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(body)[1]
}

func TestForGoodIsWhatWasAskedAbout(t *testing.T) {
	_, b := withRemoved(t)
	list, _ := b.get("/removed/ada")
	one := "/removed/ada/" + nodeField.FindStringSubmatch(list)[1]
	has(t, list, one, "/removed/ada/all")
	all, _ := b.get("/removed/ada/all")
	has(t, all, "Remove both for good?", "“egg.jpg”", "This frees about 6")
	ask, _ := b.get(one)
	body, _ := b.post(one, "seen", seenIn(ask))
	has(t, body, "is removed for good.", "Bring back")
	body, _ = b.post(one, "seen", seenIn(ask))
	has(t, body, "not among the removed files any more")

	b.upload("/files/ada?do=upload", "files", "later.txt", "x")
	b.post("/files/ada/later.txt?do=remove")
	all, _ = b.post("/removed/ada/all", "seen", seenIn(all))
	has(t, all, "Nothing was removed for good", "“later.txt”")
	body, _ = b.post("/removed/ada/all", "seen", seenIn(all))
	has(t, body, "2 things are removed for good.", "Nothing here can be brought back.")
}

func TestForGoodWaitsForAnOldBox(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.decide(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	b.upload("/files/ada?do=upload", "files", "a.txt", "x")
	b.post("/files/ada/a.txt?do=remove")
	body, _ := b.post("/removed/ada/all")
	has(t, body, "until this box is updated", "Oak Street", "ask Ben Miller", "a.txt", "Bring back")
	if strings.Contains(body, "/removed/ada/all") {
		t.Error("it is offered")
	}
	if _, code := w.loggedIn("ben").get("/removed/ada/all"); code != http.StatusNotFound {
		t.Errorf("somebody else: %d", code)
	}
}

func (w *world) idOf(login string) (id ident.AccountID) {
	w.node.Directory(func(v circlestate.View) error {
		a, _ := v.AccountByName(login)
		id = a.ID
		return nil
	})
	return id
}

func TestOnlyTheOwnerReadsWhatMadeRoom(t *testing.T) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.decide(circlestate.Command{Diary: circlestate.Named{Fate: circlestate.RoomMade, Whose: w.idOf("ben"), Names: []string{"films/secret.txt"}, More: 3}.Entry()})
	ben := w.loggedIn("ben")
	for his, hers := range map[string]string{"/circle": "/circle", "/removed/ben": "/removed/ada"} {
		body, _ := ben.get(his)
		has(t, body, "went for good: “films/secret.txt” and 3 more.")
		if body, _ = b.get(hers); strings.Contains(body, "secret.txt") {
			t.Errorf("the keeper reads it at %s", hers)
		}
	}
}

func TestRemovedFilesTellSizesAndWhatAFolderLacks(t *testing.T) {
	w, b := withRemoved(t)
	files, who := w.store("ada"), w.idOf("ada")
	write := func(op catalog.Op) {
		if _, _, err := files.Write(t.Context(), who, op, 0); err != nil {
			t.Fatal(err)
		}
	}
	write(catalog.Op{Kind: catalog.Mkdir, Name: "films"})
	b.upload("/files/ada/films?do=upload", "files", "a.txt", "a")
	b.upload("/files/ada/films?do=upload", "files", "b.txt", "b")
	b.post("/files/ada/films?do=remove")
	if body, _ := b.get("/removed/ada"); strings.Contains(body, "No longer whole") {
		t.Error("a whole folder is said to lack files")
	}
	for _, p := range files.Pieces(9) {
		if p.Name == "films/a.txt" {
			write(catalog.Op{Kind: catalog.Purge, Purge: []catalog.Mark{p.Mark}})
		}
	}
	body, _ := b.get("/removed/ada")
	has(t, body, "No longer whole: one of its files", i18n.English().Bytes(int64(len(henPhoto)))+" · Removed")
}

func TestForGoodNamesAlbumsAndLinks(t *testing.T) {
	w, b := withRemoved(t)
	ada, ben := w.idOf("ada"), ident.AccountID("00000000000000bb")
	first, _ := w.node.First(499, ben, 0)
	w.decide(circlestate.Command{PutAccount: &circlestate.PutAccount{
		Account: circlestate.Account{ID: ben, Name: "ben", Space: 499},
		Space:   &circlestate.NewSpace{Space: circlestate.Space{ID: 499, Name: "ben", Owner: ben}, Replicas: first},
	}})
	albums := []struct {
		title, content string
		may            circlestate.Right
		author         ident.AccountID
		named, goes    bool
	}{
		{"Summer", henPhoto, circlestate.Care, ben, true, true},
		{"Garden", henPhoto, circlestate.Add, ada, true, true},
		{"Unticked", henPhoto, circlestate.Add, ada, true, false},
		{"Neighbours", henPhoto, circlestate.Add, ben, true, false},
		{"Gallery", henPhoto, circlestate.Look, ada, true, false},
		{"Private", henPhoto, circlestate.Nothing, ada, false, false},
		{"Foxes", "a fox in the sun", circlestate.Care, ada, false, false},
	}
	fields := []string{"also", "link/0100000000000000", "also", "link/0200000000000000"}
	for i, a := range albums {
		s := circlestate.Space{ID: ident.ShardID(500 + i), Name: strings.ToLower(a.title), Title: a.title, Owner: ben}
		first, _ := w.node.First(s.ID, ben, 0)
		w.decide(circlestate.Command{CreateSpace: &circlestate.NewSpace{Space: s, Replicas: first}})
		w.decide(circlestate.Command{SetMember: &circlestate.SetMember{Space: s.ID, Account: ada, May: a.may}})
		w.decide(circlestate.Command{PutLink: &circlestate.PutLink{Link: circlestate.Link{Hash: [32]byte{byte(i + 1)}, Space: s.ID, Look: true, By: ben}}})
		fs := space.New(space.Config{Store: w.store(s.Name), Account: a.author})
		if _, err := fs.Put(t.Context(), "/best.jpg", strings.NewReader(a.content), space.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if a.title != "Unticked" {
			fields = append(fields, "also", s.Name)
		}
	}
	ask, _ := b.get("/removed/ada/all")
	has(t, ask, "End this link to “Summer”", "Take out of “Garden”", "what stays in an album keeps its room")
	if n := strings.Count(ask, `name="also"`); n != 4 {
		t.Errorf("%d offers, want three albums and a link", n)
	}
	b.post("/removed/ada/all", append(fields, "seen", seenIn(ask))...)
	for i, a := range albums {
		store := w.store(strings.ToLower(a.title))
		_, err := store.Stat(t.Context(), "best.jpg")
		left, _ := store.Removed(t.Context(), "", 9)
		if named := strings.Contains(ask, a.title); named != a.named || (err != nil) != a.goes || len(left) > 0 {
			t.Errorf("%s: named %v, %v, %d removed files", a.title, named, err, len(left))
		}
		w.node.Directory(func(v circlestate.View) error {
			if _, ok := v.Link([32]byte{byte(i + 1)}); ok != (i > 0) {
				t.Errorf("the link to %s is there: %v", a.title, ok)
			}
			return nil
		})
	}
}

var nodeField = regexp.MustCompile(`name="node" value="([0-9a-f]+)"`)

func TestRemoveAndUndo(t *testing.T) {
	_, b := ada(t)
	b.upload("/files/ada?do=upload", "files", "a.txt", "x")
	body, _ := b.post("/files/ada/a.txt?do=remove")
	has(t, body, "“a.txt” is removed. It can come back for 30 days.", "Undo")
	removed, _ := b.get("/removed/ada")
	has(t, removed, "a.txt", "by Ada Brown", "Bring back")
	node := nodeField.FindStringSubmatch(removed)
	if node == nil {
		t.Fatal("no node")
	}
	body, _ = b.post("/files/ada?do=undo", "node", node[1])
	has(t, body, "“a.txt” is back.")
	if removed, _ = b.get("/removed/ada"); !strings.Contains(removed, "Nothing here can be brought back") {
		t.Errorf("still removed: %s", removed)
	}
	if _, code := b.post("/files/ada?do=undo", "node", "zz"); code != http.StatusNotFound {
		t.Errorf("a node of nothing: %d", code)
	}
}
