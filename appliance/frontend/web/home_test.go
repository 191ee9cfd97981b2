package web

import (
	"context"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/circle/rejoin"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/public/domain"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

func threeHouses(t *testing.T) (*world, *browser) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	w.admit(3, "Hill Farm", "Hilda", "cleo", "Cleo Dunn")
	return w, b
}

// things is what Home's script is given of them.
func (b *browser) things() string {
	r := httptest.NewRequest("GET", "/live/home/things", nil)
	r.Header.Set("Accept", "text/html")
	return b.body(b.do(r))
}

// Rule: Home has one line about the houses, also when one of them is away.
func TestHomeLeavesTheHousesToTheCircle(t *testing.T) {
	w, b := threeHouses(t)
	w.away[boxKey(3).BoxID()] = true
	body, _ := b.get("/")
	has(t, between(body, `class="calmline`, "</section>"), `href="/circle"`, "Backed up in ")
	has(t, body, "Hill Farm has been offline since")
	lacks(t, body, `class="houses"`, "joined the circle", `class="fault`, `class="note call"`)
	has(t, b.liveOnce("/live/circle"), `class="house away"`, "joined the circle", "Ben Carter", "last seen")
}

// Rule: grave faults are one note with one button, which leads to where they are told in full.
func TestGraveFaultsAreOneNote(t *testing.T) {
	w, b := threeHouses(t)
	w.node.statuses = func() []raftnode.Status {
		list := w.statuses()
		list[0].Shards[0].Failed, list[0].Shards[1].Failed = "stopped", raftnode.ErrLogLost.Error()
		return list
	}
	notices := w.notices("ada", i18n.English())
	body, _ := b.get("/")
	if len(notices) < 2 || strings.Count(body, `class="note call"`) != 1 {
		t.Fatalf("%d faults, %d notes", len(notices), strings.Count(body, `class="note call"`))
	}
	has(t, between(body, `class="note call"`, "</a>"), "more thing", `href="`+notices[0].Path+`"`)
	path, anchor, _ := strings.Cut(notices[0].Path, "#")
	body, _ = b.get(path)
	has(t, between(body, `id="`+anchor+`"`, `id="houses"`), "The one thing to do")
}

func (w *world) notices(login string, in *i18n.Words) []status.Notice {
	r := httptest.NewRequestWithContext(i18n.With(w.t.Context(), in), "GET", "/", nil)
	list, err := w.server.Notices(r, w.idOf(login), login)
	if err != nil {
		w.t.Fatal(err)
	}
	return list
}

// Rule: an app is told each matter once, by a key that neither language nor day changes.
func TestAMatterIsToldOnce(t *testing.T) {
	w, ada := threeHouses(t)
	w.away[boxKey(3).BoxID()] = true
	ada.post("/circle/gone", "box", "Hilda", "fate", "stolen", "confirm", "Hill Farm", "password", password)
	keys := func(login string, in *i18n.Words) (list []string) {
		for _, n := range w.notices(login, in) {
			list = append(list, n.Key)
		}
		return list
	}
	if got := keys("ben", i18n.English()); len(got) != 1 {
		t.Errorf("who is asked is told %q", got)
	}
	w.care.returns = []rejoin.Return{{Box: boxKey(8).BoxID(), Name: "Wren"}, {Box: boxKey(9).BoxID(), Name: "Wren"}}
	first := keys("ben", i18n.English())
	w.now = func() time.Time { return time.Now().Add(48 * time.Hour) }
	if later := keys("ben", i18n.Named("de")); len(slices.Compact(slices.Clone(first))) != 3 || !slices.Equal(later, first) {
		t.Errorf("%q, and later in German %q", first, later)
	}
	if got := keys("ada", i18n.English()); len(got) != 3 {
		t.Errorf("who waits for a second word, and has deeds of another kind, is told %q", got)
	}
}

func TestHomeShowsTheFilesChangedLast(t *testing.T) {
	_, b := ada(t)
	lacks(t, b.things(), "Changed last")
	b.upload("/files/ada?do=upload", "files", "<b>100% #1.txt", "hens")
	has(t, b.things(), "Changed last", `href="/files/ada/%3Cb%3E100%25%20%231.txt"`, "&lt;b&gt;100% #1.txt")
}

// farAway is a space at a house that says nothing, until it is given up.
type farAway struct {
	space.Store
	givenUp <-chan struct{}
}

func (f farAway) Stat(context.Context, string) (catalog.Entry, error) {
	<-f.givenUp
	return catalog.Entry{}, space.ErrUnreachable
}

func (f farAway) List(ctx context.Context, path, _ string, _ int) ([]catalog.Entry, error) {
	_, err := f.Stat(ctx, path)
	return nil, err
}

func (f farAway) Names(context.Context, ident.AccountID) ([]string, error) { return nil, nil }

func (f farAway) Space(_ context.Context, who ident.AccountID, _ string) (*space.FS, error) {
	return space.New(space.Config{Store: f, Account: who}), nil
}

// Rule: the calm line waits for no file, and whose space is out of reach is not told that it is empty.
func TestHomeWithoutItsSpace(t *testing.T) {
	giveUp := make(chan struct{})
	w := newWorldWith(t, func(c *Config) { c.Spaces = farAway{spacetest.New(t), giveUp} })
	w.found()
	b := w.loggedIn("ada")
	body, _ := b.get("/")
	has(t, body, "All yours is here.", "come in a moment")
	has(t, b.liveOnce("/live/home"), "All yours is here.")
	close(giveUp)
	has(t, b.things(), "are not in reach just now")
	lacks(t, body+b.things(), "eggs to hatch")
}

func TestTheCardForTheFridge(t *testing.T) {
	w, b := ada(t)
	for _, path := range []string{"/me", "/circle"} {
		body, _ := b.get(path)
		has(t, body, `href="/me/card"`)
	}
	body, _ := b.get("/me/card")
	has(t, body, "There is only one house so far.")
	lacks(t, body, "in the other houses", "at my friends’", `class="qr"`)

	w.admit(2, "Oak Street", "Olive", "ben", "Ben <Carter>")
	w.named.set = &domain.Settings{Domain: "hens.example.org"}
	body, _ = b.get("/me/card")
	has(t, body, "<strong>ada</strong>", "join the Wi\u2011Fi, open", "redhen.local", "<strong>hens.example.org</strong>", `class="qr"`,
		"Oak Street", "Ben &lt;Carter&gt;", "my own box", "After a fire")
	lacks(t, body, password, "only one house", "mill-lane")
	if n := strings.Count(body, `class="number"`); n != 1 {
		t.Errorf("%d lines for phone numbers", n)
	}
}
