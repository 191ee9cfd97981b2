//go:build !race || long

package albumsui_test

import (
	"bytes"
	"context"
	"html"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/admin/maintenanceui"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
)

// inCircle runs a test in simulated time with whole boxes: those of Ada, Bert, Carl and Dora, as many as are asked for.
func inCircle(t *testing.T, houses int, fn func(*testing.T, *appliancetest.World, []*house)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 20 * time.Millisecond}})
		var list []*house
		for i, keeper := range []string{"ada", "bert", "carl", "dora"}[:houses] {
			b := w.Box(keeper+"s", keeper+" street", w.Net.Spot())
			if i == 0 {
				b.Found("Henhouse", keeper)
			} else {
				b.Join(list[0].Box, keeper)
			}
			list = append(list, open(t, b))
		}
		w.AwaitComplete(min(houses, 3), 5*time.Minute)
		w.Until("there are albums", time.Minute, func() bool { return list[0].Albums().Ready() == nil })
		fn(t, w, list)
	})
}

// house is a box with its pages.
type house struct {
	*appliancetest.Box
	t     *testing.T
	pages *web.Server
}

// unused stands for what these pages never ask for.
type unused struct {
	maintenanceui.Strangers
	maintenanceui.Anew
}

func open(t *testing.T, b *appliancetest.Box) *house {
	h := &house{Box: b, t: t}
	var err error
	h.pages, err = web.New(web.Config{
		Box: b.ID(), Circle: b.Circle(), Desk: b.Circle().Desk(), Sessions: b.Accounts(), Status: b.Watch(), Spaces: h, Returns: b.Home(),
		Trash: trash.Trash{Circle: b.Node()}, Albums: new(b.Albums()), Photos: b.Photos(), Claim: web.NewRule("", 0, nil),
		Care: web.Care{Drills: b.Drills(), Scrubber: b.Node(), Strangers: unused{}, Anew: unused{}},
	})
	if err != nil {
		t.Fatal(err)
	}
	go h.pages.Run(t.Context())
	return h
}

func (h *house) Names(context.Context, ident.AccountID) ([]string, error) { return nil, nil }

// browser is that of somebody who is logged in at a house: it follows redirects.
type browser struct {
	*house
	id, token string
	at        string // the path where it is
	status    int
}

func (h *house) browser(login string) *browser {
	h.t.Helper()
	acc, err := h.Circle().Account(login)
	token := ""
	if err == nil {
		token, _, err = h.Accounts().Issue(acc.ID)
	}
	if err == nil {
		token, _, err = h.Accounts().Bind(token, "localhost")
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return &browser{house: h, id: string(acc.ID), token: token}
}

func (b *browser) send(method, path, kind string, body io.Reader) string {
	r := httptest.NewRequestWithContext(b.t.Context(), method, "http://localhost"+path, body)
	r.Header = http.Header{"Origin": {"http://localhost"}, "Accept": {"text/html"}, "Content-Type": {kind}}
	r.AddCookie(&http.Cookie{Name: page.SessionCookie, Value: b.token})
	answer := httptest.NewRecorder()
	b.pages.ServeHTTP(answer, r)
	if b.at, b.status = r.URL.EscapedPath(), answer.Code; answer.Code == http.StatusSeeOther {
		return b.get(answer.Header().Get("Location"))
	}
	if answer.Code == http.StatusInternalServerError {
		b.t.Errorf("%s %s: 500", method, path)
	}
	return answer.Body.String()
}

func (b *browser) get(path string) string { return b.send("GET", path, "", nil) }

func (b *browser) post(path string, pairs ...string) string {
	values := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return b.send("POST", path, "application/x-www-form-urlencoded", strings.NewReader(values.Encode()))
}

func (b *browser) upload(path, name string, content []byte) string {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("files", name) // into memory
	part.Write(content)
	form.Close()
	return b.send("POST", path, form.FormDataContentType(), &body)
}

// shows makes an album of some of the person's photos for others, who may add, and returns the name of its space.
func (b *browser) shows(title string, photos []string, to ...*browser) string {
	b.t.Helper()
	form := []string{"title", title, "photos", "yes", "key", title}
	for _, p := range photos {
		form = append(form, "pick", p)
	}
	for _, other := range to {
		form = append(form, "who", other.id, "may-"+other.id, "add")
	}
	b.has(b.post("/albums/show", form...), "“"+html.EscapeString(title)+"” is made")
	return strings.TrimPrefix(b.at, "/albums/")
}

// comesTo looks at a live part as the script of a page does, until it has a text.
func (b *browser) comesTo(path, want string) time.Duration {
	b.t.Helper()
	begun := time.Now()
	for !strings.Contains(b.get(path), want) && time.Since(begun) < time.Minute {
		time.Sleep(800 * time.Millisecond)
	}
	b.has(b.get(path), want)
	return time.Since(begun)
}

var tags = regexp.MustCompile(`<[^>]*>`)

func (b *browser) has(body string, wants ...string) {
	b.t.Helper()
	text := tags.ReplaceAllString(body, " ")
	for _, want := range wants {
		if !strings.Contains(body, want) {
			b.t.Errorf("%s lacks %q: %.900s", b.at, want, strings.Join(strings.Fields(text), " "))
		}
	}
	if strings.Contains(text, "album.") && regexp.MustCompile(`album\.[0-9a-f]{16}`).MatchString(text) {
		b.t.Errorf("%s shows the name of a space", b.at)
	}
}

func (b *browser) lacks(body string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		if strings.Contains(body, text) {
			b.t.Errorf("%s has %q", b.at, text)
		}
	}
}

// shot returns a JPEG of July 2024; each seed gives other bytes.
func shot(seed int) []byte {
	return phototest.Photo{Seed: seed, When: time.Date(2024, 7, seed, 12, 0, 0, 0, time.UTC)}.JPEG()
}
