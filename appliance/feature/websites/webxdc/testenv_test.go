package webxdc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
)

const testOrigin = "https://eggs.hens.example"

// testEnv simulates a box that hosts one site, which is a webxdc app.
type testEnv struct {
	testing.TB
	*spacetest.Store
	server        *Server
	editorFS      *space.FS
	listedEntries atomic.Int64 // total number of directory entries listed
}

func newTestEnv(t testing.TB) *testEnv {
	h := &testEnv{TB: t, Store: spacetest.New(t)}
	h.DurableCopies = 3
	h.server, h.editorFS = New(Config{SiteOpener: h, Now: h.Now}, h), h.VisitorDataView(site.Site{}, "maker")
	h.writeFile("/public/index.html", `<script src="webxdc.js"></script>`)
	return h
}

func (e *testEnv) ReadOnlyView(s site.Site) *space.FS { return e.VisitorDataView(s, "") }

func (e *testEnv) VisitorDataView(_ site.Site, who ident.AccountID) *space.FS {
	return space.New(space.Config{Store: listCountingStore{e.Store, &e.listedEntries}, Account: who})
}

// ServeSite stands in for the handler of the site's static files. It always responds with status
// 418.
func (e *testEnv) ServeSite(w http.ResponseWriter, _ *http.Request, _ site.Visit) {
	w.WriteHeader(http.StatusTeapot)
}

// listCountingStore is a store that counts the directory entries that it lists.
type listCountingStore struct {
	*spacetest.Store
	listedEntries *atomic.Int64
}

func (c listCountingStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	list, err := c.Store.List(ctx, path, from, limit)
	c.listedEntries.Add(int64(len(list)))
	return list, err
}

func (e *testEnv) mustSucceed(err error) { e.Helper(); testkit.Must(e, err) }

// writeFile writes a file of the site as its editor, creating parent folders as needed.
func (e *testEnv) writeFile(p, content string) {
	e.Helper()
	dir, _ := space.Split(p)
	_, err := e.editorFS.EnsureFolder(e.Context(), dir)
	e.mustSucceed(err)
	_, err = e.editorFS.Put(e.Context(), p, strings.NewReader(content), space.PutOptions{})
	e.mustSucceed(err)
}

// testVisitor simulates a browser that visits the site at one box.
type testVisitor struct {
	*testEnv
	visit                  site.Visit
	remoteAddr, pageOrigin string // the client's address, and the origin of its page
	cursor                 string
}

// newVisitor returns a browser of the given user, or of an anonymous visitor if who is empty.
func (e *testEnv) newVisitor(who ident.AccountID) *testVisitor {
	return &testVisitor{testEnv: e, visit: site.Visit{Site: site.Site{ID: 7}, BasePath: "/", Origin: testOrigin, UserID: who, DisplayName: strings.ToUpper(string(who))}, pageOrigin: testOrigin}
}

func (v *testVisitor) do(method, target, body string) pagetest.Response {
	r, visit := pagetest.NewRequest(v.TB, method, target, strings.NewReader(body), "Origin", v.pageOrigin), v.visit
	r.RemoteAddr, visit.Path = cmp.Or(v.remoteAddr, r.RemoteAddr), r.URL.Path
	return pagetest.Serve(v.TB, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { v.server.ServeSite(w, r, visit) }), r)
}

func (v *testVisitor) newSendRequest(key, payload string) sendRequest {
	in := sendRequest{IdempotencyKey: key, Author: userAddress(v.visit.Site, v.visit.UserID), Update: encodeJSON(map[string]string{"payload": payload})}
	if v.visit.UserID == "" {
		in.Author, in.PseudonymSecret, in.Name = anonymousAddress(v.visit.Site, "secret"+v.remoteAddr), "secret"+v.remoteAddr, " A\u202e\nguest "
	}
	return in
}

func (v *testVisitor) post(in sendRequest) pagetest.Response {
	return v.do(http.MethodPost, "/_updates", string(encodeJSON(in)))
}

// sendUpdates sends each payload as an update, with the start of the payload as its idempotency
// key. It returns the last response.
func (v *testVisitor) sendUpdates(payloads ...string) (last sendResponse) {
	v.Helper()
	for _, p := range payloads {
		last = decodeResponse[sendResponse](v.TB, v.post(v.newSendRequest(fmt.Sprintf("%.20s", p), p)))
	}
	return last
}

func decodeResponse[T any](t testing.TB, w pagetest.Response) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(w.Body), &value); err != nil || w.StatusCode != http.StatusOK {
		t.Fatalf("got %d %.200s, %v", w.StatusCode, w.Body, err)
	}
	return value
}

// pollPayloads returns the payloads after the visitor's cursor, joined by spaces, and advances the
// cursor.
func (v *testVisitor) pollPayloads(query string) string {
	v.Helper()
	var payloads []string
	for more := true; more; {
		p := decodeResponse[updatesPage](v.TB, v.do(http.MethodGet, "/_updates?after="+v.cursor+query, ""))
		for _, g := range p.Updates {
			var update struct{ Payload string }
			v.mustSucceed(json.Unmarshal(g.Update, &update))
			payloads = append(payloads, update.Payload)
		}
		v.cursor, more = p.Cursor, p.HasMore
	}
	return strings.Join(payloads, " ")
}

// wantPayloads checks that the next poll returns exactly the given payloads.
func (v *testVisitor) wantPayloads(want string) {
	v.Helper()
	if got := v.pollPayloads(""); got != want {
		v.Errorf("hears %.80q, want %.80q", got, want)
	}
}
