package web

import (
	"bytes"
	"context"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// careful stands for what drills, checks, updates and other boxes do.
type careful struct {
	w *world

	mu        sync.Mutex // guards what follows
	returns   []rejoin.Return
	parted    *rejoin.Parted
	picked    string // house, and key
	drilled   string
	hold      chan struct{} // a drill or a leave waits for it; nil: it does not
	strangers *bool
	updated   string
	runs      layout.About // zero: release 2026-11
	trial     bool
	postponed time.Time
	leaveErr  error
	disks     usbDisks
	rented    []addrbook.Rented
	damaged   []raftnode.DamagedJournal
	anew      int // how often the box was to begin anew
}

func (c *careful) Returns() []rejoin.Return {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.returns
}

func (c *careful) Parted() *rejoin.Parted { return c.parted }

func (c *careful) Keep(house string, key ident.Key) error {
	if c.parted == nil {
		return rejoin.ErrNotParted
	}
	if house != c.parted.Here[0] && house != c.parted.There[0] {
		return rejoin.ErrNoSide
	}
	c.picked = house + " by " + string(key.Public())
	return nil
}

func (c *careful) LetIn(_ context.Context, box ident.BoxID) error { return c.Refuse(box) }

func (c *careful) Refuse(box ident.BoxID) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.returns) == 0 || c.returns[0].Box != box {
		return rejoin.ErrNotWaiting
	}
	c.returns = nil
	return nil
}

func (c *careful) Run(ctx context.Context, house, keeper, password string, tell func(drill.Step)) (drill.Report, error) {
	if house == "Nowhere" {
		return drill.Report{}, drill.ErrNoHouse
	}
	tell(drill.Step{Stage: drill.StageSilent})
	tell(drill.Step{Stage: drill.StageProof, Proof: &drill.Proof{Box: "Mabel", Login: true, Read: true, Write: true, Kept: 1}})
	if c.hold != nil {
		<-c.hold
	}
	c.mu.Lock()
	c.drilled = house + " by " + keeper
	c.mu.Unlock()
	return drill.Report{House: house, Keeper: keeper, Silent: true, Back: true, Ended: time.Now().UnixMilli(),
		Proofs: []drill.Proof{{Box: "Mabel", Login: true, Read: true, Write: true, Kept: 1}}}, nil
}

func (c *careful) Last() (drill.Report, bool) { return drill.Report{}, false }

func (c *careful) SetConsent(ctx context.Context, consents bool) error {
	var owner ident.AccountID
	for _, b := range c.w.Roster().Members() {
		if b.ID == c.w.key.BoxID() {
			owner = b.Keeper
		}
	}
	return c.w.Wish(ctx, owner, func(s *circlestate.BoxSettings) { s.NoDrills = !consents })
}

func (c *careful) Scrub(_ context.Context, tell func(scrub.Status)) (scrub.Round, error) {
	tell(scrub.Status{Round: scrub.Round{Began: 1, Bytes: 50}, Total: 100})
	return scrub.Round{Began: 1, Ended: 2, Bytes: 100_000_000}, nil
}

func (c *careful) Damaged() []raftnode.DamagedJournal { return c.damaged }

func (c *careful) GiveUpDamaged() error { c.damaged = nil; return nil }

func (c *careful) SetStrangers(on bool) error { c.strangers = &on; return nil }

func (c *careful) Rented() []addrbook.Rented { return c.rented }

func (c *careful) Rent(relays []addrbook.Rented) error { c.rented = relays; return nil }

func (c *careful) Postpone(until time.Time) error { c.postponed = until; return nil }

func (c *careful) Postponed() time.Time { return c.postponed }

func (c *careful) Running() layout.About {
	if c.runs.Number != 0 {
		return c.runs
	}
	return layout.About{Release: "2026-11", Number: 4}
}

func (c *careful) OnTrial() (bool, error) { return c.trial, nil }

func (c *careful) Install(_ context.Context, r io.Reader) (layout.About, error) {
	head := make([]byte, len("signed ")) // by which it is judged, before the rest has come
	if _, err := io.ReadFull(r, head); err != nil || string(head) != "signed " {
		return layout.About{}, bundle.ErrUnsigned
	}
	b, err := io.ReadAll(r)
	if err != nil {
		return layout.About{}, err
	}
	c.updated = string(head) + string(b)
	return layout.About{Release: "2026-12", Number: 5}, nil
}

func (c *careful) FromURL(_ context.Context, address string) (layout.About, error) {
	if address != "https://example.org/redhen.update" {
		return layout.About{}, update.ErrAddress
	}
	c.updated = address
	return layout.About{Release: "2026-12", Number: 5}, nil
}

// Retire implements Founder's leaving.
func (w *world) Retire(ctx context.Context, tell func(circle.Leaving)) error {
	for _, now := range []circle.Leaving{{Waiting: 2, Spaces: 1}, {Needed: true}} {
		tell(now)
		if w.care.hold == nil {
			continue
		}
		select {
		case <-w.care.hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	w.left.Store(w.care.leaveErr == nil)
	return w.care.leaveErr
}

func (w *world) Left() bool { return w.left.Load() }

// BeginAnew implements care.Anew.
func (c *careful) BeginAnew() error { c.anew++; return nil }

func (w *world) StayAfterAll(context.Context) error { return nil }

// running has what takes longer than a request be done until the test ends.
func (w *world) running() {
	ctx, end := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // ends with ctx
		defer close(done)
		w.server.Run(ctx)
	}()
	w.t.Cleanup(func() { end(); <-done })
}

// until looks at a page again until it says something.
func (b *browser) until(path, want string) string {
	b.t.Helper()
	for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
		if body, _ := b.get(path); strings.Contains(body, want) {
			return body
		}
		time.Sleep(5 * time.Millisecond)
	}
	body, _ := b.get(path)
	b.t.Fatalf("%s does not come to say %q: %s", path, want, body)
	return ""
}

// two is a circle of two houses, with ada logged in at the first.
func two(t *testing.T) (*world, *browser) {
	w, b := ada(t)
	w.admit(2, "Oak Street", "Olive", "ben", "Ben Carter")
	return w, b
}

func TestAFireDrill(t *testing.T) {
	w, b := two(t)
	w.running()
	w.care.hold = make(chan struct{})
	body, _ := b.get("/circle/drill")
	has(t, body, "plays dead for a minute", "<option>Oak Street</option>", "Does Mabel take part?")
	if strings.Contains(body, "<option>Mill Lane</option>") {
		t.Error("a house plays dead by its own word")
	}
	body, code := b.post("/circle/drill", "house", "Oak Street")
	if has(t, body, "Please type a password."); code != http.StatusUnprocessableEntity {
		t.Errorf("%d", code)
	}
	b.post("/circle/drill", "house", "Oak Street", "password", password)
	body = b.until("/circle/drill", "kept in one house")
	has(t, body, "Oak Street is silent, and the others carry on", "log in, read and write, kept in one house", "Look again")
	b.post("/circle/drill", "house", "Nowhere", "password", password) // one at a time
	close(w.care.hold)
	body = b.until("/circle/drill", "It is back by itself.")
	if w.care.drilled != "Oak Street by ada" {
		t.Errorf("%q", w.care.drilled)
	}
	has(t, body, "Begin the drill")
	b.post("/circle/drill", "house", "Nowhere", "password", password)
	b.until("/circle/drill", "The circle has no house of that name.")
	body, _ = b.post("/circle/drill/consent", "part", "no")
	has(t, body, "Mabel takes no part in fire drills.", "Take part")
	body, _ = b.post("/circle/drill/consent", "part", "yes")
	has(t, body, "Mabel takes part in fire drills.", "Take no part")
}

func TestReadingEverythingAgain(t *testing.T) {
	w, b := two(t)
	w.running()
	b.post("/box/scrub")
	b.until("/box/care", "Read everything again that this box keeps, 100 MB. All is good.")
}

func TestStrangersSwitch(t *testing.T) {
	w, b := two(t)
	body, _ := b.post("/box/strangers", "may", "no")
	if has(t, body, "No strangers are asked any more."); w.care.strangers == nil || *w.care.strangers {
		t.Error("not switched off")
	}
	body, _ = b.post("/box/strangers", "may", "yes")
	if has(t, body, "Strangers may help the boxes"); !*w.care.strangers {
		t.Error("not switched on")
	}
}

// A keeper pastes what a relay printed, the whole line of it.
func TestARelayIsRented(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/box/care")
	has(t, body, "redhen relay --allow ")
	for _, wrong := range []string{"example.org", "someone@example.org", string(boxKey(7).BoxID()) + "@ADDRESS:4717"} {
		if body, _ = b.post("/box/relays", "relays", wrong); w.care.rented != nil {
			t.Errorf("%q: %v", wrong, w.care.rented)
		}
		has(t, body, "That is not what a relay prints")
	}
	relay := string(boxKey(7).BoxID()) + "@192.0.2.7:4717"
	body, _ = b.post("/box/relays", "relays", "redhen run --relay "+relay)
	if has(t, body, "The boxes use that server from now on", relay); len(w.care.rented) != 1 || w.care.rented[0].String() != relay {
		t.Errorf("%v", w.care.rented)
	}
	body, _ = b.post("/box/relays", "relays", "")
	if has(t, body, "do without a rented server"); len(w.care.rented) != 0 {
		t.Errorf("%v", w.care.rented)
	}
}

func TestAnUpdateIsUploaded(t *testing.T) {
	w, b := two(t)
	body, code := b.upload("/box/update", "update", "x.update", "not signed")
	if has(t, body, "This update is not signed", "Nothing was changed", "release 2026-11"); code != http.StatusUnprocessableEntity {
		t.Errorf("%d", code)
	}
	body, _ = b.upload("/box/update", "update")
	has(t, body, "Please choose a file first.")
	body, _ = b.upload("/box/update", "update", "x.update", "signed system")
	if has(t, body, "Release 2026-12 is installed.", "The box restarts now."); w.care.updated != "signed system" {
		t.Errorf("%q", w.care.updated)
	}
}

// The page that took an update tells how it goes on: before the restart, on trial, and at either end.
func TestThePageFollowsAnUpdate(t *testing.T) {
	const live = "/live/update?number=5"
	w, b := two(t)
	look := func() string {
		r := httptest.NewRequest("GET", live, nil)
		r.Header.Set("Accept", "text/html")
		return b.body(b.do(r))
	}
	has(t, look(), "went back to release 2026-11", `href="/"`) // a box that has started, and runs the old one
	body, _ := b.upload("/box/update", "update", "x.update", "signed system")
	has(t, body, `data-live="`+live)
	has(t, look(), "Release 2026-12 is installed.", "Please wait")
	w.care.runs, w.care.trial = layout.About{Release: "2026-12", Number: 5}, true
	has(t, look(), "Release 2026-12 has started.", "Please wait")
	w.care.trial = false
	has(t, look(), "The box runs release 2026-12.", "All is well.", `href="/"`)
}

func TestAnUpdateIsFetched(t *testing.T) {
	w, b := two(t)
	body, _ := b.post("/box/update/from", "update-from", "")
	has(t, body, "Please type the address of an update file.")
	body, code := b.post("/box/update/from", "update-from", "https://example.org/nothing")
	if has(t, body, "No update came from that address.", `value="https://example.org/nothing"`); code != http.StatusUnprocessableEntity {
		t.Errorf("%d", code)
	}
	body, _ = b.post("/box/update/from", "update-from", "https://example.org/redhen.update")
	if has(t, body, "Release 2026-12 is installed.", "The box restarts now."); w.care.updated == "" {
		t.Error("nothing was fetched")
	}
}

// A browser that still sends when the answer comes may say that the line broke, and not why
// the update was refused.
func TestARefusedUpdateIsReadToItsEnd(t *testing.T) {
	_, b := two(t)
	var form bytes.Buffer
	mw := multipart.NewWriter(&form)
	part, err := mw.CreateFormFile("update", "x.update")
	if err != nil {
		t.Fatal(err)
	}
	part.Write(make([]byte, 1<<20))
	mw.Close()
	body, _ := b.send("/box/update", mw.FormDataContentType(), &form)
	if has(t, body, "This update is not signed"); form.Len() > 0 {
		t.Errorf("%d bytes were not read when the answer came", form.Len())
	}
}

// usbDisks are the disks at the box's ports.
type usbDisks struct {
	mu     sync.Mutex // guards what follows
	free   []datadisk.Target
	erased string
	fails  error
}

func (d *usbDisks) Targets() []datadisk.Target {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.free
}

func (d *usbDisks) Choose(_ context.Context, device, typed string) (datadisk.Target, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fails != nil {
		return datadisk.Target{}, d.fails
	}
	d.erased = device + " " + typed
	return d.free[0], nil
}

// TestADiskIsErasedOnlyByItsName: the box moves to a disk when somebody typed its name.
func TestADiskIsErasedOnlyByItsName(t *testing.T) {
	w, b := two(t)
	w.running()
	if body, _ := b.get("/box/care"); strings.Contains(body, "Keep it on a disk") {
		t.Error("a disk is offered that is not there")
	}
	d := &w.care.disks
	d.free = []datadisk.Target{{Device: "/dev/sda", Name: "Extreme 55AE", Words: "in English", Size: 1000204886016}}
	body, _ := b.get("/box/care")
	has(t, body, "Keep it on a disk", "“Extreme 55AE”, 1.0 TB")
	if strings.Contains(body, "has the data of a box") {
		t.Error("an empty disk is said to have files")
	}
	d.free[0].Box = true
	body, _ = b.get("/box/care")
	has(t, body, "This disk has the data of a box. What no other house keeps of that is lost when it is erased.")
	d.free = append(d.free, datadisk.Target{Device: "/dev/sdb", Name: "Extreme 55AE"})
	body, _ = b.post("/box/disk", "disk-name", "Extreme 55AE")
	if has(t, body, "More than one disk here is called so. Nothing was changed."); d.erased != "" {
		t.Errorf("%q was erased, one of two alike", d.erased)
	}
	d.free = d.free[:1]
	for typed, want := range map[string]string{"": "Please type the name of the disk.", "yes": "No disk here is called so. Nothing was changed."} {
		body, _ := b.post("/box/disk", "disk-name", typed)
		has(t, body, want)
	}
	if body, _ := w.loggedIn("ben").post("/box/disk", "disk-name", "Extreme 55AE"); !strings.Contains(body, "This is somebody else’s box.") || d.erased != "" {
		t.Errorf("%q was erased\n%s", d.erased, body)
	}
	for err, want := range map[error]string{
		io.ErrUnexpectedEOF: "what this box keeps is on its card as before",
		&flash.Refusal{Code: string(datadisk.Small), About: []any{"disk", "Extreme 55AE"}, Sentence: "in English"}: "“Extreme 55AE” is too small for what this box keeps. Nothing was changed. Take a larger disk.",
	} {
		d.mu.Lock()
		d.fails = err
		d.mu.Unlock()
		b.post("/box/disk", "disk-name", "Extreme 55AE")
		b.until("/box/care", want)
	}
	d.mu.Lock()
	d.fails = nil
	d.mu.Unlock()
	b.post("/box/disk", "disk-name", "extreme 55ae")
	b.until("/box/care", "Leave its power on.")
	if d.erased != "/dev/sda extreme 55ae" {
		t.Errorf("%q was erased", d.erased)
	}
}

// TestWhenToUpdate: the keeper has the box wait, stay, or go with the others.
func TestWhenToUpdate(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/box/care")
	has(t, body, "it takes by itself", "Not this week", "Stay with this release")
	body, _ = b.post("/box/update/when", "when", "later")
	if has(t, body, "takes nothing newer for a week", "Take what the others have"); time.Until(w.care.postponed) < 6*24*time.Hour {
		t.Errorf("until %v", w.care.postponed)
	}
	b.post("/box/update/when", "when", "never")
	if wishes, err := w.BoxWishes(); err != nil || !wishes.Pinned || !w.care.postponed.IsZero() {
		t.Errorf("%+v, %v", wishes, err)
	}
	body, _ = w.loggedIn("ben").post("/box/update/when", "when", "now")
	has(t, body, "This is somebody else’s box.")
	b.post("/box/update/when", "when", "now")
	if wishes, err := w.BoxWishes(); err != nil || wishes.Pinned {
		t.Errorf("%+v, %v", wishes, err)
	}
}

// TestOthersDoNotLookAfterABox: what its keeper decides nobody else does.
func TestOthersDoNotLookAfterABox(t *testing.T) {
	w, _ := two(t)
	ben := w.loggedIn("ben")
	for _, path := range []string{"/box/scrub", "/box/strangers", "/box/update", "/box/retire", "/box/stay", "/circle/drill/consent"} {
		if body, _ := ben.post(path, "may", "no", "box-name", "Mabel"); !strings.Contains(body, "This is somebody else’s box.") {
			t.Errorf("%s: %s", path, body)
		}
	}
	if w.care.strangers != nil || w.care.updated != "" {
		t.Error("it was done all the same")
	}
	body, _ := ben.get("/circle/takeover")
	has(t, body, "Ask the keeper of this box.")
	b := w.loggedIn("ada")
	page, _ := b.post("/invite/person", "person", "Clara")
	clara := w.browser()
	clara.post(pathIn(t, page, "/welcome/"), "person", "Clara", "login", "clara", "password", password)
	for _, path := range []string{"/circle/drill", "/invite/gift", "/circle/home", "/circle/gone?box=Olive"} {
		if body, _ := clara.get(path); !strings.Contains(body, "Ask somebody who keeps a box.") {
			t.Errorf("%s: %s", path, body)
		}
	}
}

func TestABoxLeaves(t *testing.T) {
	w, b := two(t)
	w.running()
	w.care.hold = make(chan struct{})
	body, _ := b.post("/box/retire", "box-name", "Olive")
	has(t, body, "That is not “Mabel”.")
	b.post("/box/retire", "box-name", "Mabel")
	b.until("/box/retire", "2 changes are still to go.")
	w.care.hold <- struct{}{}
	b.until("/box/retire", `<li class="now">The others learn to decide without this box`)
	body, _ = b.post("/box/stay")
	has(t, body, "Mabel stays in the circle.")
	b.until("/box/retire", "stopped on the way")
	w.care.leaveErr = circle.ErrHoldsAlone
	close(w.care.hold)
	b.post("/box/retire", "box-name", "Mabel")
	b.until("/box/retire", "This box holds changes that no other house has")
	w.care.leaveErr = nil
	b.post("/box/retire", "box-name", "Mabel")
	b.until("/box/retire", "It may be switched off.")
	for _, path := range []string{"/box/retire", "/", "/login", "/claim", "/p"} { // nobody is known any more
		if body, _ := w.browser().get(path); !strings.Contains(body, "It has left the circle.") || !strings.Contains(body, "Use the box anew") {
			t.Errorf("%s does not say that it is done, and what next", path)
		}
	}
}

// TestABoxThatLeftIsUsedAnew: by whoever could claim a fresh one.
func TestABoxThatLeftIsUsedAnew(t *testing.T) {
	for _, c := range []struct {
		free time.Duration // without the code
		code string
		want string
		anew int
	}{
		{time.Minute, "", "The box begins again.", 1},
		{0, "", "That is not the code of this box.", 0},
		{0, "hen-and-egg", "The box begins again.", 1},
	} {
		w := newWorldWith(t, func(cfg *Config) { cfg.Claim = NewRule("hen-and-egg", c.free, nil) })
		w.found()
		w.left.Store(true)
		if body, _ := w.browser().post("/box/anew", "code", c.code); !strings.Contains(body, c.want) || w.care.anew != c.anew {
			t.Errorf("%+v: %d times, %s", c, w.care.anew, body)
		}
	}
}

// TestABoxThatIsAloneIsUsedAnew: by its keeper alone, who is told what that erases.
func TestABoxThatIsAloneIsUsedAnew(t *testing.T) {
	w, b := ada(t)
	body, _ := b.get("/box/care")
	has(t, body, "erases the files and accounts of everybody here", "Download first")
	for _, c := range []struct{ name, password, want string }{
		{"", password, "Please type the name of the box."},
		{"Olive", password, "That is not “Mabel”."},
		{"Mabel", "", "Please type a password."},
		{"Mabel", "wrong horse", "That is not your password."},
	} {
		if body, _ := b.post("/box/anew", "box-name", c.name, "password", c.password); !strings.Contains(body, c.want) {
			t.Errorf("%+v: %s", c, body)
		}
	}
	w.browser().post("/box/anew", "box-name", "Mabel", "password", password)
	if w.care.anew != 0 {
		t.Fatal("everything is erased")
	}
	body, _ = b.post("/box/anew", "box-name", "Mabel", "password", password)
	if has(t, body, "The box begins again."); w.care.anew != 1 {
		t.Errorf("%d times", w.care.anew)
	}
}

// TestGivingAHouseUp: what is known and what may be lost is said, the name is typed.
func TestGivingAHouseUp(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/circle/takeover")
	has(t, body, "All houses are in reach.")
	w.away[boxKey(2).BoxID()] = true
	body, _ = b.get("/circle/takeover")
	has(t, body, "Oak Street has not been in reach since", "What was written at Oak Street alone since then is gone", "You sign as the keeper of the box at Mill Lane", `name="house1"`)
	for _, c := range []struct {
		typed, password, want string
	}{
		{"Oak Lane", password, "That is not “Oak Street”."},
		{"", password, "Type the name of a house that is lost for good."},
		{"Oak Street", "", "Please type a password."},
		{"Oak Street", "wrong horse", "That is not your password."},
		{" oak  street ", password, "Enough houses are left to decide together"}, // says the node of this test
	} {
		if body, code := b.post("/circle/takeover", "house1", c.typed, "password", c.password); code != http.StatusUnprocessableEntity || !strings.Contains(body, c.want) {
			t.Errorf("%+v: %d %s", c, code, body)
		}
	}
	w.node.takeOver = func(lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
		if len(lost) != 1 || lost[0] != boxKey(2).BoxID() {
			t.Errorf("gives up %v", lost)
		}
		return nil
	}
	body, _ = b.post("/circle/takeover", "house1", "Oak Street", "password", password)
	has(t, body, "The circle goes on without Oak Street.")
	w.node.takeOver = func([]ident.BoxID, func(circlestate.View) (roster.Change, error)) error { return raftnode.ErrNotLost }
	body, _ = b.post("/circle/takeover", "house1", "Oak Street", "password", password)
	has(t, body, "That house answers: it is not lost.")
}

func TestABoxComesHome(t *testing.T) {
	w, b := two(t)
	back := rejoin.Return{Box: boxKey(3).BoxID(), Name: "Hilda", House: "Hill Farm"}
	w.care.returns = []rejoin.Return{back}
	for _, path := range []string{"/", "/circle"} {
		body, _ := b.get(path)
		has(t, body, "Hilda is back, and asks to come home.", `href="/circle/home"`)
	}
	body, _ := b.get("/circle/home")
	has(t, body, "never in strange hands", "What only Hilda has comes along")
	body, _ = b.post("/circle/home", "which", string(back.Box), "say", "yes")
	has(t, body, "Hilda is home again.")
	body, _ = b.post("/circle/home", "which", string(back.Box), "say", "yes")
	has(t, body, "That box waits no more.")
	w.care.returns = []rejoin.Return{back}
	body, _ = b.post("/circle/home", "which", string(back.Box), "say", "no")
	has(t, body, "Hilda stays outside for now.")
}

// TestTwoSides: whoever has a say picks the side that goes on, with their password; both
// sides are shown by their houses.
func TestTwoSides(t *testing.T) {
	w, b := two(t)
	body, _ := b.get("/circle/sides")
	has(t, body, "There is nothing to pick.")
	w.care.parted = &rejoin.Parted{Since: time.Now().Add(-time.Hour), Here: []string{"Mill Lane", "Hill Farm"}, There: []string{"Oak Street"}}
	body, _ = b.get("/circle/sides")
	has(t, body, "the circle is in two", "Mill Lane, Hill Farm", "this side", `value="Oak Street"`)
	for _, c := range []struct{ house, password, want string }{
		{"", password, `id="e-house">Which side`},
		{"Oak Street", "", "Please type a password."},
		{"Oak Street", "wrong horse", "That is not your password."},
		{"Nowhere", password, "That house is on neither side."},
	} {
		body, code := b.post("/circle/sides", "house", c.house, "password", c.password)
		if code != http.StatusUnprocessableEntity || !strings.Contains(body, c.want) || w.care.picked != "" {
			t.Errorf("%+v: %d %s", c, code, body)
		}
	}
	acc, err := w.Account("ada")
	if err != nil {
		t.Fatal(err)
	}
	body, _ = b.post("/circle/sides", "house", "Oak Street", "password", password)
	if has(t, body, "The side of Oak Street goes on for both."); w.care.picked != "Oak Street by "+string(acc.KeeperKey) {
		t.Errorf("%q", w.care.picked)
	}
	w.care.parted.Picked = "Oak Street"
	body, _ = b.get("/circle/sides")
	has(t, body, "The side of Oak Street was picked.", "The other one after all?")
}

// TestSameHouse: a box on the same network that is said to stand elsewhere is asked
// about, until the keeper has answered.
func TestSameHouse(t *testing.T) {
	w, b := two(t)
	if body, _ := b.get("/box/care"); strings.Contains(body, "Same house?") {
		t.Error("a box that is far is asked about")
	}
	w.near = []ident.BoxID{boxKey(2).BoxID(), w.key.BoxID()}
	body, _ := b.get("/circle")
	has(t, body, "Olive is on the same network as this box, as if Oak Street and Mill Lane were one house.")
	body, _ = b.get("/box/care")
	has(t, body, "Same house?", "No, in another house", "Have one of the two leave the circle")
	body, _ = b.post("/box/elsewhere", "which", "somebody else")
	has(t, body, "Same house?")
	body, _ = b.post("/box/elsewhere", "which", string(boxKey(2).BoxID()))
	has(t, body, "Olive stands in another house, by your word.")
	for _, path := range []string{"/circle", "/box/care"} {
		if body, _ := b.get(path); strings.Contains(body, "Same house?") || strings.Contains(body, "on the same network") {
			t.Errorf("%s asks again", path)
		}
	}
}

// TestADamagedNote: the keeper hears what is lost with it, and gives it up.
func TestADamagedNote(t *testing.T) {
	w, b := two(t)
	if body, _ := b.get("/box/care"); strings.Contains(body, "A damaged note") {
		t.Error("a note that is whole is told of")
	}
	w.care.damaged = []raftnode.DamagedJournal{{Read: 2}, {Read: 3}}
	body, _ := b.get("/box/care")
	has(t, body, "A damaged note", "5 changes could be read of it", "lost for good once it is given up")
	body, _ = b.post("/box/unsent")
	has(t, body, "The damaged note is given up.")
	if w.care.damaged != nil || strings.Contains(body, "A damaged note") {
		t.Error("the note is still there")
	}
}
