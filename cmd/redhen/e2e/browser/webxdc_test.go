//go:build night

package browser

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/feature/websites/webxdc"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// webxdcHost serves a single webxdc app without a box, with or without the sandbox. A logged-in
// user opens it at /=NAME/, and an anonymous visitor at /=/.
type webxdcHost struct {
	*spacetest.Store
	url           string
	server        atomic.Pointer[webxdc.Server]
	dropResponses atomic.Bool // updates are stored, but the response is lost
}

func (h *webxdcHost) ReadOnlyView(site.Site) *space.FS { return h.VisitorDataView(site.Site{}, "") }

func (h *webxdcHost) VisitorDataView(_ site.Site, who ident.AccountID) *space.FS {
	return space.New(space.Config{Store: h.Store, Account: who})
}

// restart replaces the webxdc server with a new one. This imitates switching to another house,
// which has the same app updates but orders them by their timestamps.
func (h *webxdcHost) restart() {
	h.server.Store(webxdc.New(webxdc.Config{SiteOpener: h}, render.New(h)))
}

func newWebxdcHost(t testing.TB, app fs.FS, sandbox bool, w *i18n.Translator) *webxdcHost {
	s := &webxdcHost{Store: spacetest.New(t)}
	s.DurableCopies = 3
	s.restart()
	if _, err := s.ReadOnlyView(site.Site{}).Mkdir(t.Context(), site.PublicDir, space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	names, _ := fs.Glob(app, "*") // the pattern is valid
	for _, name := range names {
		b, _ := fs.ReadFile(app, name) // reads from memory
		s.putOldFile(t, site.PublicDir+"/"+name, string(b))
	}
	id := ident.ShardID(rand.Uint64())
	httpServer := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		who, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/="), "/")
		if sandbox {
			out.Header().Set("Content-Security-Policy", "sandbox allow-scripts allow-forms allow-modals")
			out.Header().Set("Access-Control-Allow-Origin", "*")
		}
		if r.Method == http.MethodPost && s.dropResponses.Load() {
			out = httptest.NewRecorder()
			defer panic(http.ErrAbortHandler)
		}
		s.server.Load().ServeSite(out, r, site.Visit{Site: site.Site{ID: id}, Path: "/" + path, BasePath: "/=" + who + "/", Origin: "http://" + r.Host, UserID: ident.AccountID(who), DisplayName: who, LoginURL: "/=Anna/", Translator: w})
	}))
	t.Cleanup(func() { httpServer.CloseClientConnections(); httpServer.Close() })
	s.url = httpServer.URL
	return s
}

// putOldFile stores a file with a modification time far in the past.
func (h *webxdcHost) putOldFile(t testing.TB, path, content string) {
	files := h.ReadOnlyView(site.Site{})
	dir, _ := space.Split(path)
	_, err := files.EnsureFolder(t.Context(), dir)
	if err == nil {
		_, err = files.Put(t.Context(), path, strings.NewReader(content), space.PutOptions{ModTime: time.Unix(1, 0)})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// footerNoticeJS evaluates to the notice that webxdc.js shows at the bottom of the page.
const footerNoticeJS = `(document.querySelector("redhen-notices")?.shadowRoot.querySelector(".foot").innerText ?? "")`

func (p *phoneBrowser) waitForNotice(text string) {
	p.t.Helper()
	p.waitForJSValue(fmt.Sprintf("%s.includes(%q) || %[1]s", footerNoticeJS, text), "true")
}

// submitEntries types each text into the input field of a site template, and submits it.
func (p *phoneBrowser) submitEntries(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.runActions("enter "+text, chromedp.SendKeys("#add input", text+"\r", chromedp.NodeVisible))
	}
}

// toggleListItem taps the checkbox of an item in the list of a site template.
func (p *phoneBrowser) toggleListItem(text string) {
	p.t.Helper()
	p.runActions("tick "+text, chromedp.Click(fmt.Sprintf("//li/label[contains(., %q)]", text), chromedp.NodeVisible))
}

// answerNamePrompt answers the prompt for the visitor's name.
func (p *phoneBrowser) answerNamePrompt(name string) {
	p.t.Helper()
	const field = `document.querySelector("redhen-notices").shadowRoot.activeElement`
	p.waitForJSValue(field+".id", "name")
	p.saveScreenshot("shared-name")
	evalJS[bool](p, fmt.Sprintf("%s.value = %q, %[1]s.form.requestSubmit(), true", field, name))
}

// cachingAppHTML is an app that caches its computed state and requests only the updates that came
// after it.
const cachingAppHTML = `<!doctype html><meta name="viewport" content="width=device-width"><script src="webxdc.js"></script><body><script>
  const self = webxdc.selfName;
  let ready = false;
  webxdc.setUpdateListener((u) => { localStorage.heard = (localStorage.heard ?? "") + u.payload; localStorage.setItem("serial", u.serial); },
    parseInt(localStorage.getItem("serial") ?? "0")).then(() => ready = true);
</script>`

func TestWebxdc_DeliversEachUpdateOnce(t *testing.T) {
	p := newPhoneBrowser(t, "guest", "")
	for _, sandbox := range []bool{false, true} {
		s := newWebxdcHost(t, fstest.MapFS{"index.html": {Data: []byte(cachingAppHTML)}}, sandbox, nil)
		wantReceived := func(want string) { t.Helper(); p.waitForJSValue(`ready && (localStorage.heard ?? "")`, want) }
		send := func(payload string) { evalJS[bool](p, fmt.Sprintf("webxdc.sendUpdate({payload: %q}), true", payload)) }
		p.navigate(s.url + "/=/")
		p.waitForNotice("You appear as “Guest")
		addr := evalJS[string](p, "webxdc.selfAddr")
		evalJS[bool](p, `document.querySelector("redhen-notices").shadowRoot.querySelector("button").click(), true`)
		p.answerNamePrompt("Gus")
		p.waitForJSValue("self + webxdc.selfAddr", "Gus"+addr)
		send("a")
		send("b")
		wantReceived("ab")
		p.waitForJSValue("Object.keys(localStorage).sort()", "heard,serial")

		s.putOldFile(t, "/data/updates/a/c"+strings.Repeat("a", 16)+"-"+strings.Repeat("a", 16)+".json", `{"update":{"payload":"<"}}`)
		wantReceived("ab<")
		s.restart()
		p.runActions("reload", chromedp.Reload())
		send("c")
		wantReceived("ab<c")

		s.dropResponses.Store(true)
		send("d")
		send("e")
		p.waitForNotice("Not sent yet")
		p.saveScreenshot("shared-not-sent")
		if !sandbox { // skip the reload for a sandboxed app, where the browser would ask before leaving the page
			p.runActions("reload", chromedp.Reload())
		}
		s.dropResponses.Store(false)
		wantReceived("ab<cde")

		s.InjectError(space.ErrFull)
		send("f")
		p.waitForNotice("Not sent. This page has no space for more entries.")
		s.InjectError(nil)
		evalJS[bool](p, `document.querySelector("redhen-notices").shadowRoot.querySelector("button").click(), true`)
		wantReceived("ab<cdef")

		if err := webxdc.ResetUpdates(t.Context(), s.ReadOnlyView(site.Site{})); err != nil {
			t.Fatal(err)
		}
		wantReceived("")
		send("g")
		wantReceived("g")
		p.navigate("about:blank")
	}
}

// countOutcomesJS is a script that checks whether a webxdc app's state depends on the order of its
// updates. It replays all updates, each twice, in 50 random orders through the page's JavaScript
// function "share", which builds the state from them. It evaluates to the number of distinct
// resulting states.
const countOutcomesJS = `webxdc.getAllUpdates().then((all) => {
  const real = webxdc, outcomes = new Set();
  for (let turn = 0; turn < 50; turn++) {
    const mixed = [...all, ...all].map((u) => [Math.random(), u]).sort().map(([, u]) => u);
    webxdc = { setUpdateListener: async (hear) => mixed.forEach(hear) };
    outcomes.add(JSON.stringify(openSharedState(() => {}).all("")));
  }
  webxdc = real;
  return outcomes.size;
})`

func TestAppTemplates_SyncBetweenVisitors(t *testing.T) {
	anna, guest := newPhoneBrowser(t, "Anna", ""), newPhoneBrowser(t, "guest", "")
	open := func(id, title string, w *i18n.Translator) {
		files, err := templates.RenderFiles(id, title, w)
		if err != nil {
			t.Fatal(err)
		}
		s := newWebxdcHost(t, files, true, w)
		anna.navigate(s.url + "/=Anna/")
		guest.navigate(s.url + "/=/")
	}
	checkApp := func(name string) {
		anna.waitForJSValue("document.querySelector('main').innerText.length > 0", "true")
		anna.checkPage("shared-" + name)
		anna.runActions("screen", chromedp.EmulateViewport(320, 700))
		anna.saveScreenshot("shared-" + name + "-small")
		anna.setDesktopMode(false)
		if n := evalJS[int](guest, countOutcomesJS); n != 1 {
			t.Errorf("%s: the same updates have %d outcomes", name, n)
		}
	}

	open("shopping", "For the <picnic>", nil)
	anna.submitEntries("Milk", "Six brown eggs", "<b>Bread</b>", "Strawberries, if they smell of anything")
	guest.submitEntries("MILK", "Lemons")
	anna.waitForText("For the <picnic>", "5 items to buy", "<b>Bread</b>")
	guest.toggleListItem("Six brown eggs")
	anna.waitForText("4 items to buy")
	checkApp("shopping")
	anna.tap("Clear ticked items")
	guest.waitForJSValue("document.querySelectorAll('li').length", "4")
	anna.tap("Undo")
	guest.waitForText("Six brown eggs")

	open("poll", "Wann feiern wir?", i18n.ForLanguage("de"))
	anna.submitEntries("Freitag, 12. Juni", "Samstag/Sonntag", "Erst nach den Sommerferien")
	anna.toggleListItem("Freitag")
	anna.toggleListItem("Samstag")
	guest.toggleListItem("Freitag")
	guest.answerNamePrompt("Gustav")
	evalJS[bool](guest, `webxdc.sendUpdate({payload: {time: 2e12, set: {"circle/choice/spam": {text: "Spam"}}}}), true`)
	guest.toggleListItem("Erst nach")
	anna.waitForText("2 Personen haben geantwortet", "Anna, Gustav (Gast)")
	anna.waitForJSValue("[...document.querySelectorAll('.tag')].map((e) => e.innerText)", "2,1,1")
	checkApp("poll")

	open("event", "Sommerfest im Hof", i18n.ForLanguage("de"))
	anna.waitForText("Gut zu wissen")
	anna.checkPage("shared-event-new")
	anna.fillFields("when", "Samstag, 13. Juni, ab drei", "where", "Mühlenweg 4", "more", "Bringt einen Salat mit.")
	anna.tap("Speichern")
	guest.waitForText("Mühlenweg 4", "Ich gehöre zu diesem Kreis")
	guest.tap("Vielleicht")
	guest.answerNamePrompt("Gustav")
	anna.tap("Ja")
	evalJS[bool](anna, `Object.assign($("select"), {value: 2}).dispatchEvent(new Event("change"))`)
	guest.waitForText("3 Personen kommen", "Anna + 2")
	anna.waitForText("Gustav (Gast)")
	checkApp("event")
	anna.navigate("about:blank")
	guest.navigate("about:blank")
}
