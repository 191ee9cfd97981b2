package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/provision/bootconfig"
	"redhen/provision/pair"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// fakeFirstBoot is a fake FirstBootSetup.
type fakeFirstBoot struct {
	state        firstboot.State
	giftReceived bool
	newPassword  string
}

func (b *fakeFirstBoot) State() firstboot.State       { return b.state }
func (b *fakeFirstBoot) Changed() <-chan struct{}     { return nil }
func (b *fakeFirstBoot) ClearClaimCode()              { b.giftReceived = true }
func (b *fakeFirstBoot) KeeperLogin() (string, error) { return "ada", nil }
func (b *fakeFirstBoot) ResetKeeperPassword(_ context.Context, password string) error {
	b.newPassword, b.state.Stage = password, firstboot.StageIdle
	return nil
}

// newEnvWithSDCard returns a box that was booted from an SD card with the given setup state.
func newEnvWithSDCard(t *testing.T, state firstboot.State) (*testEnv, *fakeFirstBoot) {
	t.Helper()
	w, c := newTestEnv(t), &fakeFirstBoot{state: state}
	w.server.cfg.FirstBoot = c
	w.server.cfg.SetupCodeGuard = page.NewClaimPolicy("", 0, nil).WithAltCode(func(code string) bool { return code == "ABCD-2345" })
	return w, c
}

func TestSetupPage_ShowsSDCardProgress(t *testing.T) {
	w, c := newEnvWithSDCard(t, firstboot.State{
		Stage: firstboot.StageAwaitingApproval, EnglishMessage: "The box has found oak.", VerificationWords: []pair.VerificationWord{{Emoji: "x", Text: "bicycle"}},
		CardProblems: []firstboot.Problem{{SettingsProblem: bootconfig.Problem{FileName: "redhen.toml", LineNumber: 3, Code: bootconfig.CodeWrongType, Field: "<b>this</b>"}}},
		PresetNames:  firstboot.PresetNames{Circle: "Hens", House: "Mill Lane", Box: "mill", Keeper: "ada"},
	})
	b := w.newBrowser()
	res := b.Get("/")
	res.WantHTML("@first-run.card.head", "The box has found oak.", "bicycle", "redhen.toml, line 3: &lt;b&gt;this&lt;/b&gt;: wrong type of value", "Create a circle", "@again")
	b.Get("/claim").WantHTML(`value="Hens"`, `value="Mill Lane"`, `value="mill"`, `value="ada"`)
	b.Get("/p").WantHTML(`value="Mill Lane"`, `value="mill"`, "<details><summary>"+i18n.English().Translate("join.second"))
	c.state = firstboot.State{}
	b.Get("/").WantHTML("@first-run.head").WantNo("refresh")
	for _, path := range []string{"/reset", "/receive"} {
		b.Get(path).WantNo("@field.code", "@receive.code")
	}
}

func TestClaim_UsesHostNameFromSDCard(t *testing.T) {
	for hostname, want := range map[string]string{"attic": "attic", "mill-lane": "Mill Lane"} {
		w, _ := newEnvWithSDCard(t, firstboot.State{PresetNames: firstboot.PresetNames{Box: hostname}})
		b := w.newBrowser()
		b.Get("/claim").WantHTML(`value="` + hostname + `"`)
		b.PostForm("/claim", "circle", "Hens", "house", "Mill Lane", "box", hostname, "person", "Gil", "password", testPassword, "code", "ABCD-2345")
		if boxes := w.Roster().ActiveBoxes(); len(boxes) != 1 || boxes[0].Name != want {
			t.Errorf("host name %s: got the boxes %+v, want one named %s", hostname, boxes, want)
		}
	}
}

// TestPendingGift_CannotBeClaimedByAccident checks the start page of a gift, which is a box that
// was preconfigured to join a friend's circle. The recipient sees what the box is waiting for, and
// cannot discard that configuration by pressing a button. If the gift has no code for its recipient
// to enter, nobody is offered to become its keeper.
func TestPendingGift_CannotBeClaimedByAccident(t *testing.T) {
	w, c := newEnvWithSDCard(t, firstboot.State{Stage: firstboot.StageAwaitingApproval, IsGift: true, HasClaimCode: true, VerificationWords: []pair.VerificationWord{{Emoji: "x", Text: "bicycle"}}})
	b := w.newBrowser()
	p := b.Get("/").WantHTML("@first-run.gift.head", "@first-run.gift.yes", "bicycle", "@first-run.gift.code.text", "@again")
	p.WantNo("@first-run.found", "@first-run.join", `href="/claim"`)
	form := []string{"circle", "Hens", "house", "Mill Lane", "person", "Gil", "login", "gil", "password", testPassword, "code", "ABCD-2345"}
	for _, try := range []func(){func() { b.Get("/claim") }, func() { b.PostForm("/claim", form...) }} {
		if try(); b.Path != "/" || w.IsClaimed() {
			t.Errorf("the gift is gone: %s", b.Path)
		}
	}
	p = b.Get("/claim?instead=yes") // this override exists in case the friend who preconfigured the box is permanently gone
	p.WantHTML(`name="instead" value="yes"`)
	c.state = firstboot.State{Stage: firstboot.StageFailedPermanently, IsGift: true, HasClaimCode: true, EnglishMessage: "The invite is too old."}
	b.Get("/").WantHTML("The invite is too old. Ask your friend for a new SD card", "Create a circle")
	c.state = firstboot.State{IsGift: true, CardProblems: []firstboot.Problem{{SettingsProblem: bootconfig.Problem{FileName: "redhen.toml", LineNumber: 3, Code: bootconfig.CodeInvalidTicket}}}}
	b.Get("/").WantHTML("@first-run.gift.broken", "redhen.toml, line 3").WantNo("/claim")
	if code := b.PostForm("/claim", form...).StatusCode; code == http.StatusOK && w.IsClaimed() {
		t.Error("it is claimed")
	}
	w.admitAsGift()
	poll := httptest.NewRequest("GET", "/live/start", nil)
	poll.Header.Set("Accept", "text/html")
	b.Send(poll).WantStatus(http.StatusSeeOther)
}

// admitAsGift admits the box to the circle of Zoe, who lives at Oak Street, as a box that she has
// preconfigured for a friend.
func (te *testEnv) admitAsGift() {
	te.t.Helper()
	giver := testBoxKey(2)
	hasher := account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 64})
	zoe, err := hasher.NewKeeperAccount(context.Background(), "zoe", "Zoe", testPassword)
	if err != nil {
		te.t.Fatal(err)
	}
	oak := te.node.Peer(giver)
	oak.Add(te.t, circlestatetest.Member{Key: giver, CircleName: "Riverside", BoxName: "oak", HouseName: "Oak Street", Keeper: zoe})
	oak.Add(te.t, circlestatetest.Member{Key: te.key, BoxName: "Mabel", HouseName: "Mill Lane", Keeper: zoe, IsGift: true})
}

func TestEmergencyCard_DoesNotListTheGiverAtAGiftsHouse(t *testing.T) {
	w, _ := newEnvWithSDCard(t, firstboot.State{})
	w.admitAsGift()
	res := w.newLoggedInBrowser("zoe").Get("/me/card").WantHTML("Oak Street", "Mill Lane")
	if own, numbers := strings.Count(res.Body, `class="own"`), strings.Count(res.Body, `class="number"`); own != 1 || numbers != 1 {
		t.Errorf("the card has %d own boxes and %d lines for phone numbers, want one of each", own, numbers)
	}
}

func TestReceiveGift_RequiresCode(t *testing.T) {
	w, c := newEnvWithSDCard(t, firstboot.State{PresetNames: firstboot.PresetNames{Keeper: "gil"}})
	w.admitAsGift()
	b := w.newBrowser()
	res := b.Get("/").WantHTML("@receive.head", "@receive.text|house=Mill Lane|circle=Riverside", "The code is on the sheet", `value="gil"`, `value="Gil"`)
	res.WantNo("@hint.code.fresh", "@power.shutdown.done.text")
	res = b.PostForm("/receive", "code", "ABCD-2346", "person", "Gil", "login", "gil", "password", testPassword).WantHTML("@error.code")
	if res.StatusCode != http.StatusUnprocessableEntity || c.giftReceived || !w.IsUnclaimedGift() {
		t.Errorf("taken without the code: %d", res.StatusCode)
	}
	b.PostForm("/receive", "code", "ABCD-2345", "person", "Gil", "login", "gil", "password", "short").WantHTML("easy to guess")
	res = b.PostForm("/receive", "code", "ABCD-2345", "person", "Zoe", "login", "zoe", "password", "not hers at all")
	res.WantHTML("@refusal.join.login-there|name=zoe")
	res = b.PostForm("/receive", "code", "ABCD-2345", "person", "Gil Smith", "login", "gil", "password", testPassword)
	if res.StatusCode != http.StatusOK || !c.giftReceived || w.IsUnclaimedGift() {
		t.Fatalf("%d: %s", res.StatusCode, res.Body)
	}
	res.WantHTML("@welcome.done|login=gil")
	me, _ := w.Roster().Box(w.key.BoxID())
	if gil, err := w.Account("gil"); err != nil || me.KeeperID != gil.ID || gil.InvitedBy == "" {
		t.Errorf("kept by %v, %v", me.KeeperID, err)
	}
	w.newBrowser().Get("/receive").WantHTML("@claimed.title")
	w.newBrowser().PostForm("/receive", "code", "ABCD-2345", "person", "Eve", "login", "eve", "password", testPassword).WantHTML("@claimed.title")
}

// TestReceiveGift_ThrottlesWrongCodes checks the code with which the recipient of a preconfigured
// box becomes its keeper. Wrong guesses must be throttled like those at any other code.
func TestReceiveGift_ThrottlesWrongCodes(t *testing.T) {
	w, _ := newEnvWithSDCard(t, firstboot.State{})
	w.admitAsGift()
	b := w.newBrowser()
	var body string
	for range 7 {
		body = b.PostForm("/receive", "code", "AAAA-AAAA", "person", "Gil", "login", "gil", "password", testPassword).Body
	}
	pagetest.Want(t, body, "Too many attempts.")
}

func TestKeeperReset_RequiresBoxCode(t *testing.T) {
	w, c := newEnvWithSDCard(t, firstboot.State{Stage: firstboot.StageAwaitingNewPassword, EnglishMessage: "The card asks for a new password."})
	w.createCircle()
	b := w.newBrowser()
	b.Get("/login").WantHTML(`href="/reset"`)
	b.Get("/reset").WantHTML("Reset password", "for ada")
	b.PostForm("/reset", "code", "nonsense", "new-password", "five white hens").WantHTML("@error.code")
	b.PostForm("/reset", "code", "ABCD-2345", "new-password", "short").WantHTML("easy to guess")
	if c.newPassword != "" {
		t.Fatalf("set to %q", c.newPassword)
	}
	b.PostForm("/reset", "code", "ABCD-2345", "new-password", "five white hens")
	if c.newPassword != "five white hens" || b.Path != "/login" {
		t.Errorf("set to %q, at %s", c.newPassword, b.Path)
	}
	res := b.PostForm("/reset", "code", "ABCD-2345", "new-password", "six black hens")
	if c.newPassword != "five white hens" {
		t.Errorf("set again: %s", res.Body)
	}
}

func TestClaimPolicy_AcceptsAltCode(t *testing.T) {
	now := time.Now()
	r := page.NewClaimPolicy("12345678", 0, func() time.Time { return now }).WithAltCode(func(code string) bool { return code == "card" })
	near := account.WithSourceAddr(t.Context(), netip.MustParseAddr("192.168.1.5"))
	for code, want := range map[string]error{"12345678": nil, "card": nil, "": page.ErrWrongClaimCode, "other": page.ErrWrongClaimCode} {
		if err := r.Check(near, code); err != want {
			t.Errorf("%q: %v, want %v", code, err, want)
		}
	}
	if err := page.NewClaimPolicy("", 0, nil).Check(near, ""); err != page.ErrClaimWindowClosed {
		t.Errorf("without any code: %v", err)
	}
}
