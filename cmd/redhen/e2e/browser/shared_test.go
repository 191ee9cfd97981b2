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

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/frontend/sitehost/webxdc"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// stage is one app without a box around it: at /=NAME/ for a person and at /=/ for strangers, in the sandbox or not.
type stage struct {
	*spacetest.Store
	url    string
	server atomic.Pointer[webxdc.Server]
	deaf   atomic.Bool // it keeps what is sent, and its answer is lost
}

func (s *stage) Shown(site.Site) *space.FS { return s.Records(site.Site{}, "") }

func (s *stage) Records(_ site.Site, who ident.AccountID) *space.FS {
	return space.New(space.Config{Store: s.Store, Account: who})
}

// restart makes it another house, which has the same updates in the order of their times.
func (s *stage) restart() { s.server.Store(webxdc.New(webxdc.Config{Sites: s}, render.New(s))) }

func newStage(t testing.TB, app fs.FS, sandbox bool, w *i18n.Words) *stage {
	s := &stage{Store: spacetest.New(t)}
	s.Houses = 3
	s.restart()
	if _, err := s.Shown(site.Site{}).Mkdir(t.Context(), site.Public, space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	names, _ := fs.Glob(app, "*") // the pattern is a good one
	for _, name := range names {
		b, _ := fs.ReadFile(app, name) // it is in memory
		s.put(t, site.Public+"/"+name, string(b))
	}
	id := ident.ShardID(rand.Uint64())
	door := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		who, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/="), "/")
		if sandbox {
			out.Header().Set("Content-Security-Policy", "sandbox allow-scripts allow-forms allow-modals")
			out.Header().Set("Access-Control-Allow-Origin", "*")
		}
		if r.Method == http.MethodPost && s.deaf.Load() {
			out = httptest.NewRecorder()
			defer panic(http.ErrAbortHandler)
		}
		s.server.Load().ServeSite(out, r, site.Visit{Site: site.Site{ID: id}, Path: "/" + path, Base: "/=" + who + "/", Origin: "http://" + r.Host, Who: ident.AccountID(who), Called: who, Ask: "/=Anna/", Words: w})
	}))
	t.Cleanup(func() { door.CloseClientConnections(); door.Close() })
	s.url = door.URL
	return s
}

// put stores a file of long ago.
func (s *stage) put(t testing.TB, path, content string) {
	files := s.Shown(site.Site{})
	dir, _ := space.Split(path)
	_, err := files.ArriveFolder(t.Context(), dir)
	if err == nil {
		_, err = files.Put(t.Context(), path, strings.NewReader(content), space.PutOptions{ModTime: time.Unix(1, 0)})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// notice is what webxdc.js says at the foot of the page.
const notice = `(document.querySelector("redhen-notices")?.shadowRoot.querySelector(".foot").innerText ?? "")`

// awaits waits until an expression has a value, also through a new page.
func (p *phone) awaits(expression, want string) {
	p.t.Helper()
	for end := time.Now().Add(patience / 4); ; time.Sleep(50 * time.Millisecond) {
		got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string]("String("+expression+")"))
		if err == nil && got == want {
			return
		}
		if time.Now().After(end) {
			p.fail(fmt.Sprintf("%s is %q (%v), want %q", expression, got, err, want))
		}
	}
}

func (p *phone) isTold(text string) {
	p.t.Helper()
	p.awaits(fmt.Sprintf("%s.includes(%q) || %[1]s", notice, text), "true")
}

// enters types into the field of a starter, and sends it.
func (p *phone) enters(texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.do("enter "+text, chromedp.SendKeys("#add input", text+"\r", chromedp.NodeVisible))
	}
}

// ticks touches a line of a starter's list.
func (p *phone) ticks(text string) {
	p.t.Helper()
	p.do("tick "+text, chromedp.Click(fmt.Sprintf("//li/label[contains(., %q)]", text), chromedp.NodeVisible))
}

// givesName answers the question for it.
func (p *phone) givesName(name string) {
	p.t.Helper()
	const field = `document.querySelector("redhen-notices").shadowRoot.activeElement`
	p.awaits(field+".id", "name")
	p.photo("shared-name")
	value[bool](p, fmt.Sprintf("%s.value = %q, %[1]s.form.requestSubmit(), true", field, name))
}

// thrifty is an app that keeps what it has worked out, and asks only for what came since.
const thrifty = `<!doctype html><meta name="viewport" content="width=device-width"><script src="webxdc.js"></script><body><script>
  const self = webxdc.selfName;
  let ready = false;
  webxdc.setUpdateListener((u) => { localStorage.heard = (localStorage.heard ?? "") + u.payload; localStorage.setItem("serial", u.serial); },
    parseInt(localStorage.getItem("serial") ?? "0")).then(() => ready = true);
</script>`

func TestAnAppHearsEachUpdateOnce(t *testing.T) {
	p := newPhone(t, "guest", "")
	for _, sandbox := range []bool{false, true} {
		s := newStage(t, fstest.MapFS{"index.html": {Data: []byte(thrifty)}}, sandbox, nil)
		hears := func(want string) { t.Helper(); p.awaits(`ready && (localStorage.heard ?? "")`, want) }
		send := func(payload string) { value[bool](p, fmt.Sprintf("webxdc.sendUpdate({payload: %q}), true", payload)) }
		p.open(s.url + "/=/")
		p.isTold("You are “Guest")
		addr := value[string](p, "webxdc.selfAddr")
		value[bool](p, `document.querySelector("redhen-notices").shadowRoot.querySelector("button").click(), true`)
		p.givesName("Gus")
		p.awaits("self + webxdc.selfAddr", "Gus"+addr)
		send("a")
		send("b")
		hears("ab")
		p.awaits("Object.keys(localStorage).sort()", "heard,serial")

		s.put(t, "/data/updates/a/c"+strings.Repeat("a", 16)+"-"+strings.Repeat("a", 16)+".json", `{"update":{"payload":"<"}}`)
		hears("ab<")
		s.restart()
		p.do("reload", chromedp.Reload())
		send("c")
		hears("ab<c")

		s.deaf.Store(true)
		send("d")
		send("e")
		p.isTold("Not sent yet")
		p.photo("shared-not-sent")
		if !sandbox { // there the browser asks before it leaves
			p.do("reload", chromedp.Reload())
		}
		s.deaf.Store(false)
		hears("ab<cde")

		s.Fail(space.ErrFull)
		send("f")
		p.isTold("Not sent. This page is full.")
		s.Fail(nil)
		value[bool](p, `document.querySelector("redhen-notices").shadowRoot.querySelector("button").click(), true`)
		hears("ab<cdef")

		if err := webxdc.BeginAnew(t.Context(), s.Shown(site.Site{})); err != nil {
			t.Fatal(err)
		}
		hears("")
		send("g")
		hears("g")
		p.open("about:blank")
	}
}

// inAnyOrder has the page's own share take all updates of the site in many orders, and returns how many outcomes that has.
const inAnyOrder = `webxdc.getAllUpdates().then((all) => {
  const real = webxdc, outcomes = new Set();
  for (let turn = 0; turn < 50; turn++) {
    const mixed = [...all, ...all].map((u) => [Math.random(), u]).sort().map(([, u]) => u);
    webxdc = { setUpdateListener: async (hear) => mixed.forEach(hear) };
    outcomes.add(JSON.stringify(share(() => {}).all("")));
  }
  webxdc = real;
  return outcomes.size;
})`

func TestTheStartersThatAreApps(t *testing.T) {
	anna, guest := newPhone(t, "Anna", ""), newPhone(t, "guest", "")
	open := func(id, title string, w *i18n.Words) {
		files, err := templates.Files(id, title, w)
		if err != nil {
			t.Fatal(err)
		}
		s := newStage(t, files, true, w)
		anna.open(s.url + "/=Anna/")
		guest.open(s.url + "/=/")
	}
	look := func(name string) {
		anna.awaits("document.querySelector('main').innerText.length > 0", "true")
		anna.look("shared-" + name)
		anna.do("screen", chromedp.EmulateViewport(320, 700))
		anna.photo("shared-" + name + "-small")
		anna.screen(false)
		if n := value[int](guest, inAnyOrder); n != 1 {
			t.Errorf("%s: the same updates have %d outcomes", name, n)
		}
	}

	open("shopping", "For the <picnic>", nil)
	anna.enters("Milk", "Six brown eggs", "<b>Bread</b>", "Strawberries, if they smell of anything")
	guest.enters("MILK", "Lemons")
	anna.sees("For the <picnic>", "5 things to get", "<b>Bread</b>")
	guest.ticks("Six brown eggs")
	anna.sees("4 things to get")
	look("shopping")
	anna.tap("Clear what is ticked")
	guest.awaits("document.querySelectorAll('li').length", "4")
	anna.tap("Bring it back")
	guest.sees("Six brown eggs")

	open("poll", "Wann feiern wir?", i18n.Named("de"))
	anna.enters("Freitag, 12. Juni", "Samstag/Sonntag", "Erst nach den Sommerferien")
	anna.ticks("Freitag")
	anna.ticks("Samstag")
	guest.ticks("Freitag")
	guest.givesName("Gustav")
	value[bool](guest, `webxdc.sendUpdate({payload: {time: 2e12, set: {"circle/choice/spam": {text: "Spam"}}}}), true`)
	guest.ticks("Erst nach")
	anna.sees("2 Leute haben geantwortet", "Anna, Gustav (Gast)")
	anna.awaits("[...document.querySelectorAll('.tag')].map((e) => e.innerText)", "2,1,1")
	look("poll")

	open("event", "Sommerfest im Hof", i18n.Named("de"))
	anna.sees("Gut zu wissen")
	anna.look("shared-event-new")
	anna.fill("when", "Samstag, 13. Juni, ab drei", "where", "Mühlenweg 4", "more", "Bringt einen Salat mit.")
	anna.tap("Speichern")
	guest.sees("Mühlenweg 4", "Ich gehöre zu diesem Kreis")
	guest.tap("Vielleicht")
	guest.givesName("Gustav")
	anna.tap("Ja")
	value[bool](anna, `Object.assign($("select"), {value: 2}).dispatchEvent(new Event("change"))`)
	guest.sees("3 Leute kommen", "Anna + 2")
	anna.sees("Gustav (Gast)")
	look("event")
	anna.open("about:blank")
	guest.open("about:blank")
}
