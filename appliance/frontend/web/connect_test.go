package web

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"image"
	"image/draw"
	"image/png"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/public/domain"
	"redhen/provision/qr"
	"redhen/raftnode/fsm/circlestate"
)

const pixel = "Pixel 8 (Android)"

// app is a program that logs in by its own way: it sends no Origin and keeps no cookie.
type app struct {
	t     *testing.T
	Poll  struct{ Token, Endpoint string }
	Login string
}

type credentials struct{ Server, LoginName, AppPassword string }

func appSends(at *Server, address, agent, body string, answer any) int {
	r := httptest.NewRequest("POST", address, strings.NewReader(body))
	r.Header.Set("User-Agent", agent)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res := httptest.NewRecorder()
	at.ServeHTTP(res, r)
	json.Unmarshal(res.Body.Bytes(), answer) // what is missing shows
	return res.Code
}

func knock(t *testing.T, w *world, agent string) *app {
	t.Helper()
	return knockAt(t, w, "http://192.168.1.20", agent)
}

func knockAt(t *testing.T, w *world, base, agent string) *app {
	t.Helper()
	a := &app{t: t}
	if code := appSends(w.server, base+"/index.php/login/v2", agent, "", a); code != http.StatusOK {
		t.Fatalf("%s: %d", base, code)
	}
	return a
}

func (a *app) path() string { return a.Login[strings.Index(a.Login, "/index.php"):] }

func (a *app) poll(at *Server) int {
	return appSends(at, a.Poll.Endpoint, "", "token="+url.QueryEscape(a.Poll.Token), nil)
}

func (a *app) collects(at *Server) credentials {
	a.t.Helper()
	var c credentials
	if code := appSends(at, a.Poll.Endpoint, "", "token="+a.Poll.Token, &c); code != http.StatusOK {
		a.t.Fatalf("poll: %d", code)
	}
	return c
}

func (a *app) waits(at *Server, when string) {
	a.t.Helper()
	if code := a.poll(at); code != http.StatusNotFound {
		a.t.Errorf("a poll %s: %d", when, code)
	}
}

// otherHouse is pages that share the records of the circle with w's, and no memory.
func (w *world) otherHouse() *Server {
	w.t.Helper()
	cfg := w.server.cfg
	accounts, err := account.New(account.Config{Now: cfg.Now, Key: boxKey(2), Directory: w.node, Hasher: account.NewHasher(account.Cost{Passes: 1, Memory: 64})})
	if err != nil {
		w.t.Fatal(err)
	}
	cfg.Sessions = accounts
	s, err := New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

func (w *world) opens(login, password string) bool {
	_, err := w.accounts.CheckPassword(context.Background(), login, password)
	return err == nil
}

func (w *world) devices(login string) []circlestate.Device {
	w.t.Helper()
	acc, err := w.Account(login)
	if err != nil {
		w.t.Fatal(err)
	}
	return acc.Devices
}

// letIn has an app log in, and returns its password.
func letIn(t *testing.T, b *browser, agent string, pairs ...string) string {
	t.Helper()
	a := knock(t, b.w, agent)
	b.post(a.path(), pairs...)
	return a.collects(b.w.server).AppPassword
}

func TestAnAppLogsInAcrossTwoHouses(t *testing.T) {
	w, _ := ada(t)
	a, far, b := knock(t, w, pixel), w.otherHouse(), w.browser()
	body, _ := b.get(a.Login)
	has(t, body, "Log in first.")
	body, _ = b.post("/login", "login", "ada", "password", password, "to", html.UnescapeString(between(body, `name="to" value="`, `"`)))
	has(t, body, "Nextcloud (Pixel 8)", "read and write your files?", "Ada Brown", "If somebody sent you this link")
	a.waits(far, "before the yes")
	for range 2 {
		body, _ = b.post(a.path())
		has(t, body, "Now go back to the app")
	}
	c := a.collects(far)
	if c.Server != "http://192.168.1.20" || c.LoginName != "ada" || !w.opens("ada", c.AppPassword) || len(w.devices("ada")) != 1 {
		t.Errorf("%+v, devices %+v", c, w.devices("ada"))
	}
	a.waits(far, "for the second time")
	if code := appSends(w.server, a.Poll.Endpoint+"?token="+a.Poll.Token, "", "", &c); code != http.StatusOK {
		t.Errorf("with the token in the query, as from an iPhone: %d", code)
	}
	if _, list := w.accounts.Digests(t.Context(), "ada", account.Realm); len(list) > 0 {
		t.Errorf("Digest would take %q", list)
	}
}

func TestAnAppIsAnsweredAsItCame(t *testing.T) {
	w, _ := ada(t)
	for came, want := range map[string]string{
		"http://192.168.1.20:8080": "http://192.168.1.20:8080", "https://mill-lane.local": "https://mill-lane.local",
		"http://[fd00::1]": "http://[fd00::1]", "http://redhen.local": "http://mill-lane.local",
	} {
		if a := knockAt(t, w, came, pixel); a.Poll.Endpoint != want+"/index.php/login/v2/poll" || !strings.HasPrefix(a.Login, want+"/index.php/login/") {
			t.Errorf("%s: %+v", came, a)
		}
	}
	if code := appSends(w.server, "http://stranger.example/index.php/login/v2", pixel, "", nil); code != http.StatusMisdirectedRequest {
		t.Errorf("a stranger's name: %d", code)
	}
}

func TestAPasskeyLeadsBackToTheApp(t *testing.T) {
	w, _ := ada(t)
	w.named.set = &domain.Settings{Domain: "hens.example"}
	b := w.browser()
	body := b.body(b.do(httptest.NewRequest("GET", "https://mill-lane.local/login?to=%2Findex.php%2Flogin%2Fv2%2Fflow%2Fx", nil)))
	has(t, body, `href="/passkey?to=%2findex.php%2flogin%2fv2%2fflow%2fx"`)
}

func TestOnlyTheTokenCollects(t *testing.T) {
	w, b := ada(t)
	a := knock(t, w, pixel)
	b.post(a.path())
	for _, token := range []string{"", a.Poll.Token[1:], knock(t, w, pixel).Poll.Token, strings.TrimPrefix(a.path(), "/index.php/login/v2/flow/")} {
		other := *a
		other.Poll.Token = token
		other.waits(w.server, "with the token "+token)
	}
	w.now = func() time.Time { return time.Now().Add(11 * time.Minute) }
	a.waits(w.server, "long after the yes")
}

func TestALinkEnds(t *testing.T) {
	w, b := ada(t)
	a := knock(t, w, pixel)
	body, _ := b.post(a.path()[:len(a.path())-40])
	has(t, body, "This link is not whole.")
	w.now = func() time.Time { return time.Now().Add(account.KnockLife + time.Minute) }
	body, _ = b.get(a.path())
	has(t, body, "This link is too old.", "log in there once more")
	b.post(a.path())
	if list := w.devices("ada"); len(list) > 0 {
		t.Errorf("devices: %+v", list)
	}
}

func TestALinkCountsOnce(t *testing.T) {
	w, b := two(t)
	a, ben := knock(t, w, pixel), w.loggedIn("ben")
	b.post(a.path())
	secret := a.collects(w.server).AppPassword
	body, _ := ben.post(a.path())
	has(t, body, "This link was used already.")
	body, _ = b.post("/me/devices/remove", "which", w.devices("ada")[0].ID)
	has(t, body, "Nextcloud (Pixel 8)", "is shut out.")
	for _, who := range []*browser{b, ben} {
		body, _ = who.post(a.path())
		has(t, body, "This link was used already.")
	}
	// A house that has not heard of the first yes asks the circle, which knows.
	k, _ := w.accounts.OpenKnock(strings.TrimPrefix(a.path(), "/index.php/login/v2/flow/"))
	w.node.Command(t.Context(), circlestate.Command{ID: k.ID(), AddDevice: &circlestate.AddDevice{Account: w.idOf("ben"), Device: k.Device()}})
	if w.opens("ada", secret) || w.opens("ben", secret) {
		t.Error("the phone that was shut out is back")
	}
	a.waits(w.otherHouse(), "of a phone that was shut out")
}

func TestOnlyOurOwnPageSaysYes(t *testing.T) {
	w, b := ada(t)
	a := knock(t, w, pixel)
	for _, origin := range []string{"", "null", "http://stranger.example"} {
		r := httptest.NewRequest("POST", a.path(), nil)
		r.Header.Set("Origin", origin)
		if code := b.do(r).StatusCode; code != http.StatusForbidden {
			t.Errorf("from %q: %d", origin, code)
		}
	}
	b.get(a.path())
	w.browser().post(a.path())
	a.waits(w.server, "after all that")
}

func TestWhatAnAppCallsItselfStaysText(t *testing.T) {
	w, b := ada(t)
	a := knock(t, w, "<script>x</script>\"{name}\u202e (Android)")
	asked, _ := b.get(a.path())
	done, _ := b.post(a.path())
	me, _ := b.get("/me")
	for _, body := range []string{asked, done, me} {
		if has(t, body, "&lt;script&gt;x"); strings.Contains(body, "<script>") || strings.Contains(body, "\u202e") {
			t.Errorf("it is more than text: %s", body)
		}
	}
	dir, link, _ := strings.Cut(knock(t, w, pixel).path(), "flow/")
	raw, _ := base64.RawURLEncoding.DecodeString(link)
	for _, more := range []string{"\u202e", "\n", "\xff", strings.Repeat("x", 300)} {
		if _, code := b.get(dir + "flow/" + base64.RawURLEncoding.EncodeToString(append(raw, more...))); code != http.StatusNotFound {
			t.Errorf("a link whose name ends in %.9q: %d", more, code)
		}
	}
}

func TestAnAppInstalledAgainReplacesItselfAndATwinDoesNot(t *testing.T) {
	w, b := ada(t)
	first := letIn(t, b, pixel)
	old := w.devices("ada")[0].ID
	body, _ := b.get(knock(t, w, pixel).path())
	has(t, body, `value="`+old+`" checked`, "The old one, connected since", "It is another one")
	second := letIn(t, b, pixel, "instead", old)
	twin := letIn(t, b, pixel, "instead", "")
	if w.opens("ada", first) || !w.opens("ada", second) || !w.opens("ada", twin) {
		t.Errorf("devices: %+v", w.devices("ada"))
	}
	body, _ = b.get(knock(t, w, pixel).path())
	has(t, body, `value="" checked`)
}

func TestAFullAccountHasAWayOn(t *testing.T) {
	w, b := ada(t)
	for i := range circlestate.MaxDevices {
		b.post("/me/devices", "device", fmt.Sprint("laptop ", i))
	}
	body, _ := b.post("/me/devices", "device", "one more")
	has(t, body, "Shut out one that you no longer use")
	a := knock(t, w, pixel)
	body, _ = b.post(a.path())
	has(t, body, "Which one is shut out for it?", "laptop 31")
	b.post(a.path(), "instead", w.devices("ada")[0].ID)
	if !w.opens("ada", a.collects(w.server).AppPassword) || w.devices("ada")[0].Name != "laptop 1" {
		t.Errorf("devices: %+v", w.devices("ada"))
	}
}

func TestAnAppWaitsWhileTheCircleCannotDecide(t *testing.T) {
	w, b := ada(t)
	a := knock(t, w, pixel)
	w.node.apart = true
	body, _ := b.get(a.path())
	has(t, body, "Too few houses are in reach just now")
	body, _ = b.post(a.path())
	has(t, body, "Too few houses are in reach to decide that", "Yes, let it in")
	a.waits(w.server, "meanwhile")
	w.node.apart = false
	b.post(a.path())
	a.collects(w.server)
}

func TestTheCodeLogsAPhoneInAndIsShownOnce(t *testing.T) {
	w, b := ada(t)
	if body, _ := b.get("/connect"); strings.Contains(body, "nc://") || len(w.devices("ada")) > 0 {
		t.Error("there is a password before the press")
	}
	body, _ := b.post("/me/devices", "way", "phone", "device", "My phone")
	code := scan(t, body)
	secret := between(code, "&password:", "&")
	if want := "nc://login/user:ada&password:" + secret + "&server:http://192.168.1.20"; code != want || !w.opens("ada", secret) {
		t.Errorf("the code is %q", code)
	}
	has(t, body, `href="`+html.EscapeString(code)+`"`)
	if body, _ = b.get(b.path); strings.Contains(body, secret) || !strings.Contains(body, "shown only once") {
		t.Error("it is shown again")
	}
}

func TestWhichAddressAnAppGets(t *testing.T) {
	w, _ := ada(t)
	b := w.browser()
	b.host = "mill-lane.local"
	b.post("/login", "login", "ada", "password", password)
	at := func(path string, locked *tls.ConnectionState) string {
		r := httptest.NewRequest("GET", path, nil)
		r.TLS = locked
		return b.body(b.do(r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 168, 1, 20), Port: 80}))))
	}
	has(t, at("/connect", nil), ">http://192.168.1.20<", "Works at home only", `href="/circle/name"`)
	has(t, at("/connect/computer", nil), ">http://mill-lane.local<", "Works at home only")
	has(t, at("/connect", &tls.ConnectionState{}), ">https://mill-lane.local<")
	w.named.set = &domain.Settings{Domain: "hens.example"}
	for _, path := range []string{"/connect", "/connect/computer"} {
		has(t, at(path, nil), ">https://hens.example<", "Works at home and away")
	}
}

func TestWhoDeletesPhotosHearsHowItStands(t *testing.T) {
	_, alone := ada(t)
	body, _ := alone.get("/connect")
	has(t, body, "as soon as one house has the photo", "So keep your photos on the phone")
	_, b := two(t)
	body, _ = b.get("/connect")
	has(t, body, "Backed up in 2 houses.", "The safe way")
}

func TestAppsOutliveAPasswordAndThePageSaysSo(t *testing.T) {
	w, b := ada(t)
	secret := letIn(t, b, pixel)
	body, _ := b.post("/me/password", "old-password", password, "password", "four speckled hens")
	has(t, body, "One connected app or computer goes on", `href="/me#connected"`, `id="connected"`)
	if !w.opens("ada", secret) {
		t.Error("it does not go on")
	}
}

// scan reads the code on a page as a camera would.
func scan(t *testing.T, body string) string {
	t.Helper()
	const scale = 6
	svg := between(body, `<figure class="qr"`, "</figure>")
	var side int
	fmt.Sscan(between(svg, `viewBox="0 0 `, " "), &side)
	picture := image.NewGray(image.Rect(0, 0, side*scale, side*scale))
	draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
	for run := range strings.SplitSeq(between(svg, ` d="`, `"`), "z") {
		var x, y, n int
		fmt.Sscanf(run, "M%d %dh%d", &x, &y, &n)
		draw.Draw(picture, image.Rect(x*scale, y*scale, (x+n)*scale, (y+1)*scale), image.Black, image.Point{}, draw.Src)
	}
	var file bytes.Buffer
	png.Encode(&file, picture) // what is wrong shows below
	text, err := qr.Decode(&file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
