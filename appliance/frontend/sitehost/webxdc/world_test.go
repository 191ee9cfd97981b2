package webxdc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const origin = "https://eggs.hens.example"

// house is a box with one site, which is an app.
type house struct {
	testing.TB
	*spacetest.Store
	server *Server
	maker  *space.FS
	names  atomic.Int64 // that were listed
}

func newHouse(t testing.TB) *house {
	h := &house{TB: t, Store: spacetest.New(t)}
	h.Houses = 3
	h.server, h.maker = New(Config{Sites: h, Now: h.Now}, h), h.Records(site.Site{}, "maker")
	h.lay("/public/index.html", `<script src="webxdc.js"></script>`)
	return h
}

func (h *house) Shown(s site.Site) *space.FS { return h.Records(s, "") }

func (h *house) Records(_ site.Site, who ident.AccountID) *space.FS {
	return space.New(space.Config{Store: counting{h.Store, &h.names}, Account: who})
}

// ServeSite stands for the files of the site.
func (h *house) ServeSite(w http.ResponseWriter, _ *http.Request, _ site.Visit) {
	w.WriteHeader(http.StatusTeapot)
}

type counting struct {
	*spacetest.Store
	names *atomic.Int64
}

func (c counting) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	list, err := c.Store.List(ctx, path, from, limit)
	c.names.Add(int64(len(list)))
	return list, err
}

func (h *house) check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *house) lay(p, content string) {
	h.Helper()
	dir, _ := space.Split(p)
	_, err := h.maker.ArriveFolder(h.Context(), dir)
	h.check(err)
	_, err = h.maker.Put(h.Context(), p, strings.NewReader(content), space.PutOptions{})
	h.check(err)
}

// visitor is a browser at a house.
type visitor struct {
	*house
	visit      site.Visit
	from, page string // its address, and the origin of its page
	mark       string
}

// visitor is a person of the circle; for "" a stranger.
func (h *house) visitor(who ident.AccountID) *visitor {
	return &visitor{house: h, visit: site.Visit{Site: site.Site{ID: 7}, Base: "/", Origin: origin, Who: who, Called: strings.ToUpper(string(who))}, page: origin}
}

func (v *visitor) do(method, target, body string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(v.Context(), method, target, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = cmp.Or(v.from, r.RemoteAddr)
	r.Header.Set("Origin", v.page)
	visit := v.visit
	visit.Path = r.URL.Path
	v.server.ServeSite(w, r, visit)
	return w
}

func (v *visitor) letter(key, payload string) letter {
	in := letter{Key: key, As: personAt(v.visit.Site, v.visit.Who), Update: encode(map[string]string{"payload": payload})}
	if v.visit.Who == "" {
		in.As, in.Secret, in.Name = strangerAt(v.visit.Site, "secret"+v.from), "secret"+v.from, " A\u202e\nguest "
	}
	return in
}

func (v *visitor) post(in letter) *httptest.ResponseRecorder {
	return v.do(http.MethodPost, "/_updates", string(encode(in)))
}

// sends has each payload kept, with itself as its key.
func (v *visitor) sends(payloads ...string) (last receipt) {
	v.Helper()
	for _, p := range payloads {
		last = decode[receipt](v.TB, v.post(v.letter(fmt.Sprintf("%.20s", p), p)))
	}
	return last
}

func decode[T any](t testing.TB, w *httptest.ResponseRecorder) (value T) {
	t.Helper()
	if err := json.Unmarshal(w.Body.Bytes(), &value); err != nil || w.Code != http.StatusOK {
		t.Fatalf("got %d %.200s, %v", w.Code, w.Body, err)
	}
	return value
}

// hears returns the payloads behind the visitor's mark, which moves on.
func (v *visitor) hears(query string) string {
	v.Helper()
	var payloads []string
	for more := true; more; {
		p := decode[page](v.TB, v.do(http.MethodGet, "/_updates?after="+v.mark+query, ""))
		for _, g := range p.Updates {
			var update struct{ Payload string }
			v.check(json.Unmarshal(g.Update, &update))
			payloads = append(payloads, update.Payload)
		}
		v.mark, more = p.Mark, p.More
	}
	return strings.Join(payloads, " ")
}

func (v *visitor) wants(want string) {
	v.Helper()
	if got := v.hears(""); got != want {
		v.Errorf("hears %.80q, want %.80q", got, want)
	}
}

func (h *house) wantRefusal(w *httptest.ResponseRecorder, status int, why string) {
	h.Helper()
	if b, _ := io.ReadAll(w.Body); w.Code != status || !strings.Contains(string(b), why) {
		h.Errorf("got %d %.200s, want %d and %q", w.Code, b, status, why)
	}
}
