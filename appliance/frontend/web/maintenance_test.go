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
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/feature/maintenance"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// fakeMaintenance fakes drills (simulated outages of a house), scrubs (checks of all stored data),
// software updates, and the other boxes that ask to rejoin the circle.
type fakeMaintenance struct {
	maintenance.MaintenanceNode // the pages call only the methods below
	ops.UpdateInstaller
	env *testEnv

	mu               sync.Mutex // guards the fields below
	rejoinRequests   []rejoin.Request
	diverged         *rejoin.Fork
	pickedSide       string // the house whose group was chosen to continue a diverged circle, and the key that signed the choice
	lastDrill        string
	blocker          chan struct{} // if not nil, a simulated outage (drill) or leaving the circle blocks on this channel
	directories      bootconfig.Directories
	publicDHTEnabled *bool
	installedUpdate  string
	runningRelease   layout.ReleaseInfo // the running release; zero means 2026-11
	onTrialBoot      bool
	postponedUntil   time.Time
	retireErr        error
	disks            fakeDataDisks
	rentedRelays     []addrbook.RentedRelay
	damagedJournals  []raftnode.QuarantinedJournal
	resetCount       int // number of factory resets requested
}

func (m *fakeMaintenance) PendingRequests() []rejoin.Request {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rejoinRequests
}

func (m *fakeMaintenance) Fork() *rejoin.Fork { return m.diverged }

func (m *fakeMaintenance) ChooseSide(house string, key ident.Key) error {
	if m.diverged == nil {
		return rejoin.ErrNotForked
	}
	if house != m.diverged.ThisSideHouseNames[0] && house != m.diverged.OtherSideHouseNames[0] {
		return rejoin.ErrHouseOnNeitherSide
	}
	m.pickedSide = house + " by " + string(key.Public())
	return nil
}

func (m *fakeMaintenance) Approve(_ context.Context, box ident.BoxID) error { return m.Reject(box) }

func (m *fakeMaintenance) Reject(box ident.BoxID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.rejoinRequests) == 0 || m.rejoinRequests[0].Box != box {
		return rejoin.ErrNoSuchRequest
	}
	m.rejoinRequests = nil
	return nil
}

func (m *fakeMaintenance) Run(ctx context.Context, house, keeper, password string, progress func(drill.Progress)) (drill.Report, error) {
	if house == "Nowhere" {
		return drill.Report{}, drill.ErrHouseNotFound
	}
	progress(drill.Progress{Stage: drill.StageOffline})
	progress(drill.Progress{Stage: drill.StageProbed, ProbeResult: &drill.ProbeResult{BoxName: "Mabel", LoginOK: true, ReadOK: true, WriteOK: true, HousesWithCopyCount: 1}})
	if m.blocker != nil {
		<-m.blocker
	}
	m.mu.Lock()
	m.lastDrill = house + " by " + keeper
	m.mu.Unlock()
	return drill.Report{HouseName: house, KeeperName: keeper, HouseWentOffline: true, CameBackOnline: true, EndedAt: time.Now().UnixMilli(),
		ProbeResults: []drill.ProbeResult{{BoxName: "Mabel", LoginOK: true, ReadOK: true, WriteOK: true, HousesWithCopyCount: 1}}}, nil
}

func (m *fakeMaintenance) LastReport() (drill.Report, bool) { return drill.Report{}, false }

func (m *fakeMaintenance) SetOutageConsent(ctx context.Context, consents bool) error {
	var owner ident.AccountID
	for _, b := range m.env.Roster().ActiveBoxes() {
		if b.ID == m.env.key.BoxID() {
			owner = b.KeeperID
		}
	}
	return m.env.UpdateBoxSettings(ctx, owner, func(s *circlestate.BoxSettings) { s.NoFireDrills = !consents })
}

func (m *fakeMaintenance) Scrub(_ context.Context, progress func(scrub.Status)) (scrub.PassStats, error) {
	progress(scrub.Status{CurrentPass: scrub.PassStats{StartedAt: 1, BytesRead: 50}, TotalBytes: 100})
	return scrub.PassStats{StartedAt: 1, FinishedAt: 2, BytesRead: 100_000_000}, nil
}

func (m *fakeMaintenance) QuarantinedJournals() []raftnode.QuarantinedJournal {
	return m.damagedJournals
}

func (m *fakeMaintenance) DiscardQuarantinedJournals() error { m.damagedJournals = nil; return nil }

func (m *fakeMaintenance) SetPublicDHTEnabled(on bool) error { m.publicDHTEnabled = &on; return nil }

func (m *fakeMaintenance) DirectorySettings() bootconfig.Directories { return m.directories }

func (m *fakeMaintenance) ChangeDirectorySettings(change bootconfig.Directories) error {
	m.directories = change.MergeOver(m.directories)
	return nil
}

func (m *fakeMaintenance) RentedRelays() []addrbook.RentedRelay { return m.rentedRelays }

func (m *fakeMaintenance) SetRentedRelays(relays []addrbook.RentedRelay) error {
	m.rentedRelays = relays
	return nil
}

func (m *fakeMaintenance) PostponeAutoUpdates(until time.Time) error {
	m.postponedUntil = until
	return nil
}

func (m *fakeMaintenance) PostponedUntil() time.Time { return m.postponedUntil }

func (m *fakeMaintenance) RunningRelease() layout.ReleaseInfo {
	if m.runningRelease.ReleaseNumber != 0 {
		return m.runningRelease
	}
	return layout.ReleaseInfo{ReleaseName: "2026-11", ReleaseNumber: 4}
}

func (m *fakeMaintenance) OnTrial() (bool, error) { return m.onTrialBoot, nil }

func (m *fakeMaintenance) Install(_ context.Context, r io.Reader) (layout.ReleaseInfo, error) {
	head := make([]byte, len("signed ")) // this prefix stands for a valid signature, and is checked before the rest of the update has arrived
	if _, err := io.ReadFull(r, head); err != nil || string(head) != "signed " {
		return layout.ReleaseInfo{}, bundle.ErrUnsigned
	}
	b, err := io.ReadAll(r)
	if err != nil {
		return layout.ReleaseInfo{}, err
	}
	m.installedUpdate = string(head) + string(b)
	return layout.ReleaseInfo{ReleaseName: "2026-12", ReleaseNumber: 5}, nil
}

// Preview and PreviewURL find no notes. Package appliance tests notes with the real updater.
func (m *fakeMaintenance) Preview(r io.Reader) (update.Preview, io.Reader, error) {
	return update.Preview{}, r, nil
}

func (m *fakeMaintenance) PreviewURL(context.Context, string) (update.Preview, error) {
	return update.Preview{}, nil
}

func (m *fakeMaintenance) Stage(context.Context, io.Reader) error { return update.ErrNotStaged }

func (m *fakeMaintenance) InstallStaged(context.Context, uint64) (layout.ReleaseInfo, error) {
	return layout.ReleaseInfo{}, update.ErrNotStaged
}

func (m *fakeMaintenance) InstallFromURL(_ context.Context, address string) (layout.ReleaseInfo, error) {
	if address != "https://example.org/redhen.update" {
		return layout.ReleaseInfo{}, update.ErrDownloadFailed
	}
	m.installedUpdate = address
	return layout.ReleaseInfo{ReleaseName: "2026-12", ReleaseNumber: 5}, nil
}

// RetireThisBox fakes the box leaving its circle.
func (te *testEnv) RetireThisBox(ctx context.Context, progress func(circle.RetireProgress)) error {
	for _, now := range []circle.RetireProgress{{PendingChangeCount: 2, RemainingSpaceCount: 1}, {IsStillVoter: true}} {
		progress(now)
		if te.maintenance.blocker == nil {
			continue
		}
		select {
		case <-te.maintenance.blocker:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	te.hasLeft.Store(te.maintenance.retireErr == nil)
	return te.maintenance.retireErr
}

func (te *testEnv) HasRetired() bool { return te.hasLeft.Load() }

// FactoryReset implements [maintenance.FactoryResetter].
func (m *fakeMaintenance) FactoryReset() error { m.resetCount++; return nil }

func (te *testEnv) CancelRetire(context.Context) error { return nil }

// runInBackground runs the server's background jobs until the test ends.
func (te *testEnv) runInBackground() {
	ctx, end := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { // exits when ctx is done
		defer close(done)
		te.server.Run(ctx)
	}()
	te.t.Cleanup(func() { end(); <-done })
}

// waitForText polls a page until it contains want, and returns it.
func (b *testBrowser) waitForText(path, want string) string {
	b.T.Helper()
	var res pagetest.Response
	if !testkit.Poll(2*time.Minute, 5*time.Millisecond, func() bool { res = b.Get(path); return pagetest.Contains(res.Body, want) }) {
		b.T.Fatalf("timed out waiting for %q in %v", want, res)
	}
	return res.Body
}

// newTwoHouseEnv returns a circle of two houses, and a browser in which Ada is logged in at the
// first house.
func newTwoHouseEnv(t *testing.T) (*testEnv, *testBrowser) {
	w, b := newSingleBoxEnv(t)
	w.admitBox(2, "Oak Street", "Olive", "ben", "Ben Carter")
	return w, b
}

func TestDrill_RunsAndShowsProgress(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	w.runInBackground()
	w.maintenance.blocker = make(chan struct{})
	body := b.Get("/circle/drill").Body
	pagetest.Want(t, body, "@drill.text", "<option>Oak Street</option>", "Fire drills on Mabel")
	pagetest.WantNo(t, body, "<option>Mill Lane</option>")
	b.PostForm("/circle/drill", "house", "Oak Street").WantStatus(http.StatusUnprocessableEntity).WantHTML("@required.password")
	b.PostForm("/circle/drill", "house", "Oak Street", "password", testPassword)
	body = b.waitForText("/circle/drill", "stored in 1 house")
	pagetest.Want(t, body, "Testing without Oak Street", "@drill.proof.one", "@again")
	b.PostForm("/circle/drill", "house", "Nowhere", "password", testPassword) // ignored, because only one simulated outage (drill) runs at a time
	close(w.maintenance.blocker)
	body = b.waitForText("/circle/drill", "@drill.report.good")
	if w.maintenance.lastDrill != "Oak Street by ada" {
		t.Errorf("%q", w.maintenance.lastDrill)
	}
	pagetest.Want(t, body, "@drill.button")
	b.PostForm("/circle/drill", "house", "Nowhere", "password", testPassword)
	b.waitForText("/circle/drill", "@refusal.no-house")
	body = b.PostForm("/circle/drill/consent", "part", "no").Body
	pagetest.Want(t, body, "@drill.consent.no|box=Mabel", "@drill.part.begin")
	body = b.PostForm("/circle/drill/consent", "part", "yes").Body
	pagetest.Want(t, body, "@drill.consent.yes|box=Mabel", "Opt out")
}

func TestScrub_ReportsResult(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	w.runInBackground()
	b.PostForm("/box/scrub")
	b.waitForText("/box/log", "@check.read.good|read=Checked all data on this box (100 MB).")
}

func TestPublicDHT_CanBeSwitchedOffAndOn(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	res := b.PostForm("/box/strangers", "may", "no")
	if pagetest.Want(t, res.Body, "@public-directories.off"); w.maintenance.publicDHTEnabled == nil || *w.maintenance.publicDHTEnabled {
		t.Error("not switched off")
	}
	res = b.PostForm("/box/strangers", "may", "yes")
	if pagetest.Want(t, res.Body, "@public-directories.on"); !*w.maintenance.publicDHTEnabled {
		t.Error("not switched on")
	}
}

// TestRentedRelay_AcceptsPastedLine checks that a keeper can configure a relay server by pasting
// the whole command line that the relay has printed, rather than only its address.
func TestRentedRelay_AcceptsPastedLine(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/circle/addresses").WantHTML("redhen relay --allow ")
	for _, wrong := range []string{"example.org", "someone@example.org", string(testBoxKey(7).BoxID()) + "@ADDRESS:4717"} {
		res := b.PostForm("/box/relays", "relays", wrong)
		if w.maintenance.rentedRelays != nil {
			t.Errorf("%q: %v", wrong, w.maintenance.rentedRelays)
		}
		res.WantHTML("@rented.wrong")
	}
	relay := string(testBoxKey(7).BoxID()) + "@192.0.2.7:4717"
	res := b.PostForm("/box/relays", "relays", "redhen run --relay "+relay)
	if pagetest.Want(t, res.Body, "Relay saved.", relay); len(w.maintenance.rentedRelays) != 1 || w.maintenance.rentedRelays[0].String() != relay {
		t.Errorf("%v", w.maintenance.rentedRelays)
	}
	res = b.PostForm("/box/relays", "relays", "")
	if pagetest.Want(t, res.Body, "@rented.none"); len(w.maintenance.rentedRelays) != 0 {
		t.Errorf("%v", w.maintenance.rentedRelays)
	}
}

func TestUpdate_InstallsUploadedFile(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	res := b.Upload("/box/update", "update", "x.update", "not signed")
	if pagetest.Want(t, res.Body, "@install.unsigned", "Nothing was changed", "Version 2026-11"); res.StatusCode != http.StatusUnprocessableEntity {
		t.Errorf("%d", res.StatusCode)
	}
	b.Upload("/box/update", "update").WantHTML("Select a file.")
	res = b.Upload("/box/update", "update", "x.update", "signed system")
	if pagetest.Want(t, res.Body, "@update.done|release=2026-12", "@update.restarts"); w.maintenance.installedUpdate != "signed system" {
		t.Errorf("%q", w.maintenance.installedUpdate)
	}
}

// TestUpdate_PageShowsEachStage checks that the update page reports each stage: before the restart,
// during the trial boot, and after either success or rollback.
func TestUpdate_PageShowsEachStage(t *testing.T) {
	const live = "/live/update?number=5"
	w, b := newTwoHouseEnv(t)
	pollStatus := func() string {
		r := httptest.NewRequest("GET", live, nil)
		r.Header.Set("Accept", "text/html")
		return b.Send(r).Body
	}
	pagetest.Want(t, pollStatus(), "was restored to version 2026-11", `href="/"`) // the box has restarted and runs the old release
	b.Upload("/box/update", "update", "x.update", "signed system").WantHTML(`data-live="` + live)
	pagetest.Want(t, pollStatus(), "@update.done|release=2026-12", "@update.wait")
	w.maintenance.runningRelease, w.maintenance.onTrialBoot = layout.ReleaseInfo{ReleaseName: "2026-12", ReleaseNumber: 5}, true
	pagetest.Want(t, pollStatus(), "@update.trial|release=2026-12", "@update.wait")
	w.maintenance.onTrialBoot = false
	pagetest.Want(t, pollStatus(), "@update.text|release=2026-12", "@update.well", `href="/"`)
}

func TestUpdate_InstallsFromURL(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.PostForm("/box/update/from", "update-from", "").WantHTML("@required.update-from")
	res := b.PostForm("/box/update/from", "update-from", "https://example.org/nothing")
	if pagetest.Want(t, res.Body, "@install.address", `value="https://example.org/nothing"`); res.StatusCode != http.StatusUnprocessableEntity {
		t.Errorf("%d", res.StatusCode)
	}
	res = b.PostForm("/box/update/from", "update-from", "https://example.org/redhen.update")
	if pagetest.Want(t, res.Body, "@update.done|release=2026-12", "@update.restarts"); w.maintenance.installedUpdate == "" {
		t.Error("nothing was fetched")
	}
}

// TestUpdate_DrainsRejectedUpload checks that the server reads the whole body of a rejected update.
// A browser that is still sending when the response arrives may report a broken connection instead
// of the reason for the rejection.
func TestUpdate_DrainsRejectedUpload(t *testing.T) {
	_, b := newTwoHouseEnv(t)
	var form bytes.Buffer
	mw := multipart.NewWriter(&form)
	part, err := mw.CreateFormFile("update", "x.update")
	if err != nil {
		t.Fatal(err)
	}
	part.Write(make([]byte, 1<<20))
	mw.Close()
	res := b.PostBody("/box/update", mw.FormDataContentType(), &form)
	if pagetest.Want(t, res.Body, "@install.unsigned"); form.Len() > 0 {
		t.Errorf("%d bytes were not read when the answer came", form.Len())
	}
}

// TestUpdate_CanBePostponedOrPinned checks that the keeper can postpone updates, pin the release,
// or follow the other boxes.
func TestUpdate_CanBePostponedOrPinned(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/box/care").WantHTML("@update.follows", "@update.later", "@update.never")
	res := b.PostForm("/box/update/when", "when", "later")
	if pagetest.Want(t, res.Body, "@update.said.later", "@update.now"); time.Until(w.maintenance.postponedUntil) < 6*24*time.Hour {
		t.Errorf("until %v", w.maintenance.postponedUntil)
	}
	b.PostForm("/box/update/when", "when", "never")
	if settings, err := w.BoxSettings(); err != nil || !settings.NoAutoUpdate || w.maintenance.postponedUntil.After(time.Now()) {
		t.Errorf("%+v, %v", settings, err)
	}
	w.newLoggedInBrowser("ben").PostForm("/box/update/when", "when", "now").WantHTML("@box.not-yours")
	b.PostForm("/box/update/when", "when", "now")
	if settings, err := w.BoxSettings(); err != nil || settings.NoAutoUpdate {
		t.Errorf("%+v, %v", settings, err)
	}
}

// TestMaintenance_RequiresKeeper checks that nobody but the keeper of a box can perform its
// maintenance.
func TestMaintenance_RequiresKeeper(t *testing.T) {
	w, _ := newTwoHouseEnv(t)
	ben := w.newLoggedInBrowser("ben")
	for _, path := range []string{"/box/scrub", "/box/strangers", "/box/directories", "/box/directories/test", "/box/update", "/box/retire", "/box/stay", "/circle/drill/consent"} {
		ben.PostForm(path, "may", "no", "box-name", "Mabel").WantHTML("@box.not-yours")
	}
	if w.maintenance.publicDHTEnabled != nil || w.maintenance.installedUpdate != "" {
		t.Error("it was done all the same")
	}
	ben.Get("/circle/takeover").WantHTML("@takeover.ask")
	b := w.newLoggedInBrowser("ada")
	page := b.PostForm("/invite/person", "person", "Clara")
	clara := w.newBrowser()
	clara.PostForm(extractLinkPath(t, page.Body, "/welcome/"), "person", "Clara", "login", "clara", "password", testPassword)
	for _, path := range []string{"/circle/drill", "/invite/gift", "/circle/home", "/circle/gone?box=Olive"} {
		clara.Get(path).WantHTML("Ask a keeper")
	}
}

// assertNeedsPassword checks that a form which is otherwise complete is rejected, with an error at
// its password field, if the password is missing or wrong.
func assertNeedsPassword(t *testing.T, b *testBrowser, path, field string, otherFields ...string) {
	t.Helper()
	for _, password := range []string{"", "not the password"} {
		res := b.PostForm(path, append(otherFields, field, password)...)
		if res.StatusCode != http.StatusUnprocessableEntity || !strings.Contains(res.Body, `<p class="error" id="e-`+field+`">`) {
			t.Fatalf("%s with the password %q: status %d\n%s", path, password, res.StatusCode, res.Body)
		}
	}
}

func TestRetire_BoxLeavesCircle(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	w.runInBackground()
	w.maintenance.blocker = make(chan struct{})
	b.PostForm("/box/retire", "box-name", "Olive", "password", testPassword).WantHTML("The name doesn’t match “Mabel”.")
	assertNeedsPassword(t, b, "/box/retire", "password", "box-name", "Mabel")
	b.Get("/box/retire").WantHTML("@retire.button")
	b.PostForm("/box/retire", "box-name", "Mabel", "password", testPassword)
	b.waitForText("/box/retire", "@retire.waiting.left|n=2")
	b.Get("/box/retire").WantHTML(`data-live="/live/retire"`)
	w.maintenance.blocker <- struct{}{}
	b.waitForText("/box/retire", `<li class="now">Transferring tasks to the other boxes`)
	b.PostForm("/box/stay").WantHTML("@retire.stays|box=Mabel")
	b.waitForText("/box/retire", "@retire.stopped")
	w.maintenance.retireErr = circle.ErrUnreplicatedChanges
	close(w.maintenance.blocker)
	b.PostForm("/box/retire", "box-name", "Mabel", "password", testPassword)
	b.waitForText("/box/retire", "@refusal.holds-alone")
	w.maintenance.retireErr = nil
	b.PostForm("/box/retire", "box-name", "Mabel", "password", testPassword)
	b.waitForText("/box/retire", "@retire.done.text")
	for _, path := range []string{"/box/retire", "/", "/login", "/claim", "/p"} { // the box has no accounts any more
		// The box redirects each poll, so a page that polls would reload for ever.
		w.newBrowser().Get(path).WantHTML("@retire.done", "Reset").WantNo("data-live")
	}
}

// TestFactoryReset_RetiredBoxFollowsClaimPolicy checks that a box that has left its circle can be
// reset by anyone who would be allowed to become the keeper of a new box.
func TestFactoryReset_RetiredBoxFollowsClaimPolicy(t *testing.T) {
	for _, c := range []struct {
		gracePeriod time.Duration // time during which no code is needed
		code        string
		want        string
		resetCount  int
	}{
		{time.Minute, "", "The box is being reset.", 1},
		{0, "", "Wrong setup code.", 0},
		{0, "hen-and-egg", "The box is being reset.", 1},
	} {
		w := newTestEnvWith(t, func(cfg *testConfig) { cfg.ClaimGuard = page.NewClaimPolicy("hen-and-egg", c.gracePeriod, nil) })
		w.createCircle()
		w.hasLeft.Store(true)
		if res := w.newBrowser().PostForm("/box/anew", "code", c.code); !strings.Contains(res.Body, c.want) || w.maintenance.resetCount != c.resetCount {
			t.Errorf("%+v: %d times, %s", c, w.maintenance.resetCount, res.Body)
		}
	}
}

// TestFactoryReset_OnlyBoxRequiresKeeper checks that only its keeper can reset the only box of a
// circle, and that the page says what the reset erases.
func TestFactoryReset_OnlyBoxRequiresKeeper(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	b.Get("/box/care").WantHTML("@factory-reset.alone")
	for _, c := range []struct{ name, password, want string }{
		{"", testPassword, "Enter the box’s name."},
		{"Olive", testPassword, "The name doesn’t match “Mabel”."},
		{"Mabel", "", "Enter a password."},
		{"Mabel", "wrong horse", "Wrong password."},
	} {
		b.PostForm("/box/anew", "box-name", c.name, "password", c.password).WantHTML(c.want)
	}
	w.newBrowser().PostForm("/box/anew", "box-name", "Mabel", "password", testPassword)
	if w.maintenance.resetCount != 0 {
		t.Fatal("everything is erased")
	}
	res := b.PostForm("/box/anew", "box-name", "Mabel", "password", testPassword)
	if pagetest.Want(t, res.Body, "@factory-reset.done"); w.maintenance.resetCount != 1 {
		t.Errorf("%d times", w.maintenance.resetCount)
	}
}

// TestTakeover_RequiresHouseNameAndPassword checks the page on which a keeper makes the circle
// continue without a permanently lost house (a takeover). The page must say what is known about the
// house and what data may be lost, and the keeper must type the house's name.
func TestTakeover_RequiresHouseNameAndPassword(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/circle/takeover").WantHTML("@takeover.none")
	w.offlineBoxes[testBoxKey(2).BoxID()] = true
	res := b.Get("/circle/takeover")
	res.WantHTML("Oak Street has been offline since", "@takeover-summary.lost|house=Oak Street", "@takeover.signs|house=Mill Lane", `name="house1"`)
	for _, c := range []struct {
		typed, password, want string
	}{
		{"Oak Lane", testPassword, "The name doesn’t match “Oak Street”."},
		{"", testPassword, "Enter the name of a house whose box is permanently lost."},
		{"Oak Street", "", "Enter a password."},
		{"Oak Street", "wrong horse", "Wrong password."},
		{" oak  street ", testPassword, "Enough houses are still online for the keepers to vote"}, // valid input, but by default the fake node refuses to drop a house because a quorum remains
	} {
		b.PostForm("/circle/takeover", "house1", c.typed, "password", c.password).WantStatus(http.StatusUnprocessableEntity).WantHTML(c.want)
	}
	w.node.takeOver = func(lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
		if len(lost) != 1 || lost[0] != testBoxKey(2).BoxID() {
			t.Errorf("gives up %v", lost)
		}
		return nil
	}
	b.PostForm("/circle/takeover", "house1", "Oak Street", "password", testPassword).WantHTML("The circle is now running without Oak Street.")
	w.node.takeOver = func([]ident.BoxID, func(circlestate.View) (roster.Change, error)) error {
		return raftnode.ErrBoxStillOnline
	}
	res = b.PostForm("/circle/takeover", "house1", "Oak Street", "password", testPassword)
	res.WantHTML("@refusal.not-lost")
}

func TestRejoin_CanBeApprovedOrRefused(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	back := rejoin.Request{Box: testBoxKey(3).BoxID(), BoxName: "Hilda", HouseName: "Hill Farm"}
	w.maintenance.rejoinRequests = []rejoin.Request{back}
	for _, path := range []string{"/", "/circle"} {
		b.Get(path).WantHTML("@returns.head|box=Hilda", `href="/circle/home"`)
	}
	b.Get("/circle/home").WantHTML("@returns.care", "@returns.kept|box=Hilda")
	b.PostForm("/circle/home", "which", string(back.Box), "say", "yes", "password", testPassword).WantHTML("@returns.yes|box=Hilda")
	b.PostForm("/circle/home", "which", string(back.Box), "say", "yes").WantHTML("@answer.gone")
	w.maintenance.rejoinRequests = []rejoin.Request{back}
	b.PostForm("/circle/home", "which", string(back.Box), "say", "no").WantHTML("@returns.no|box=Hilda")
}

// TestDivergedCircle_KeeperPicksSide checks a circle in which two groups of houses have each
// continued without the other. An authorized user, with their password, picks the group from which
// the circle continues. The page identifies both groups by their houses.
func TestDivergedCircle_KeeperPicksSide(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/circle/sides").WantHTML("@sides.none")
	w.maintenance.diverged = &rejoin.Fork{Since: time.Now().Add(-time.Hour), ThisSideHouseNames: []string{"Mill Lane", "Hill Farm"}, OtherSideHouseNames: []string{"Oak Street"}}
	b.Get("/circle/sides").WantHTML("@sides.text", "Mill Lane, Hill Farm", "@sides.here", `value="Oak Street"`)
	for _, c := range []struct{ house, password, want string }{
		{"", testPassword, `id="e-house">Which should be the main side`},
		{"Oak Street", "", "Enter a password."},
		{"Oak Street", "wrong horse", "Wrong password."},
		{"Nowhere", testPassword, "That house isn’t in either part of the split circle."},
	} {
		res := b.PostForm("/circle/sides", "house", c.house, "password", c.password)
		if res.StatusCode != http.StatusUnprocessableEntity || !strings.Contains(res.Body, c.want) || w.maintenance.pickedSide != "" {
			t.Errorf("%+v: %d %s", c, res.StatusCode, res.Body)
		}
	}
	acc, err := w.Account("ada")
	if err != nil {
		t.Fatal(err)
	}
	res := b.PostForm("/circle/sides", "house", "Oak Street", "password", testPassword)
	if pagetest.Want(t, res.Body, "@sides.done|house=Oak Street"); w.maintenance.pickedSide != "Oak Street by "+string(acc.KeeperKey) {
		t.Errorf("%q", w.maintenance.pickedSide)
	}
	w.maintenance.diverged.ChosenSideHouseName = "Oak Street"
	b.Get("/circle/sides").WantHTML("@sides.picked|house=Oak Street", "@sides.other")
}

// TestSameNetworkWarning_ShownUntilAnswered checks that the pages ask about a box that is on the
// same network but is registered in another house, until the keeper has answered.
func TestSameNetworkWarning_ShownUntilAnswered(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/box/care").WantNo("@same-house.title")
	w.nearbyBoxes = []ident.BoxID{testBoxKey(2).BoxID(), w.key.BoxID()}
	b.Get("/circle").WantHTML("@summary.same-network|n=2", "@same-house.card|box=Olive", `href="/box/care"`).WantNo("@take-home.title")
	w.newLoggedInBrowser("ben").Get("/circle").WantHTML("@fault.same-house.what|box=Olive|house=Oak Street|here=Mill Lane")
	b.Get("/box/care").WantHTML("@same-house.title", "@same-house.moving", "@same-house.no", "@same-house.yes")
	b.PostForm("/box/elsewhere", "which", "somebody else").WantHTML("@same-house.title")
	b.PostForm("/box/elsewhere", "which", string(testBoxKey(2).BoxID())).WantHTML("@same-house.done|box=Olive")
	for _, path := range []string{"/circle", "/box/care"} {
		b.Get(path).WantNo("@same-house.title", "@fault.same-house.what", "@same-house.text", "@same-house.card", "@summary.same-network")
	}
}

// TestDamagedJournal_CanBeDiscarded checks that the keeper can discard a damaged journal (a local
// log of writes that no other house has yet), and is told beforehand what is lost with it.
func TestDamagedJournal_CanBeDiscarded(t *testing.T) {
	w, b := newTwoHouseEnv(t)
	b.Get("/box/care").WantNo("@unsent.title")
	w.maintenance.damagedJournals = []raftnode.QuarantinedJournal{{RecoveredWriteCount: 2}, {RecoveredWriteCount: 3}}
	b.Get("/box/care").WantHTML("@unsent.title", "5 changes were recovered", "@unsent.lost")
	if assertNeedsPassword(t, b, "/box/unsent", "unsent-password"); w.maintenance.damagedJournals == nil {
		t.Fatal("the journals were discarded without the keeper's password")
	}
	res := b.PostForm("/box/unsent", "unsent-password", testPassword).WantHTML("@unsent.done")
	if w.maintenance.damagedJournals != nil || pagetest.Contains(res.Body, "@unsent.title") {
		t.Error("the note is still there")
	}
}

func (m *fakeMaintenance) IndexURL() string { return "" }

func (m *fakeMaintenance) CheckState() update.CheckState { return update.CheckState{} }

func (m *fakeMaintenance) Check(context.Context) error { return update.ErrNoIndexURL }

func (m *fakeMaintenance) InstallLatest(context.Context) (layout.ReleaseInfo, error) {
	return layout.ReleaseInfo{}, update.ErrNoIndexURL
}
