package dav

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/testtier"
)

// fakeSpaces holds spaces by name. Every account sees the same spaces.
type fakeSpaces map[string]*spacetest.Store

func (f fakeSpaces) SpaceNames(context.Context, ident.AccountID) ([]string, error) {
	var names []string
	for n := range f {
		names = append(names, n)
	}
	slices.Sort(names)
	return names, nil
}

func (f fakeSpaces) Space(_ context.Context, a ident.AccountID, name string) (*space.FS, error) {
	s, ok := f[name]
	if !ok {
		return nil, space.ErrNotFound
	}
	usage := func(context.Context) (space.Usage, error) {
		return space.Usage{UsedBytes: 1000, AvailableBytes: 2000, IsMeasured: true}, nil
	}
	return space.New(space.Config{Store: s, Account: a, MeasureUsage: usage, RootFolderTime: time.UnixMilli(1_700_000_000_000), Now: s.Now}), nil
}

// testServer is a WebDAV server and a client for its space "anna".
type testServer struct {
	t     *testing.T
	store *spacetest.Store
	url   string // URL of the space, without a trailing slash
	cfg   Config
}

func newTestServer(t *testing.T) *testServer {
	t.Helper()
	store := spacetest.New(t)
	cfg := Config{Auth: NewPasswordAuthenticator(fakeCredentials{}, testRealm, nil), SpaceProvider: fakeSpaces{"anna": store, "family": spacetest.New(t)}, Now: store.Now}
	return startTestServer(t, store, cfg)
}

// runAtBothFormatLevels runs a test with both versions of the stored data format: version 1, which
// a circle uses while it has an outdated box, and version 2.
func runAtBothFormatLevels(t *testing.T, test func(*testing.T, *testServer)) {
	for level, name := range []string{"level 1", "level 2"} {
		t.Run(name, func(t *testing.T) {
			d := newTestServer(t)
			d.store.FormatLevel = uint64(level + 1)
			test(t, d)
		})
	}
}

func startTestServer(t *testing.T, store *spacetest.Store, cfg Config) *testServer {
	t.Helper()
	mux := http.NewServeMux()
	mux.Handle("/dav/", NewHandler(cfg))
	mux.Handle("/dav", NewHandler(cfg))
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return &testServer{t: t, store: store, url: s.URL + "/dav/anna", cfg: cfg}
}

// newAuthedRequest returns a request that is authenticated as the owner of the space.
func newAuthedRequest(d *testServer, method, path string, body io.Reader) *http.Request {
	d.t.Helper()
	r, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, body)
	if err != nil {
		d.t.Fatal(err)
	}
	r.SetBasicAuth(testName, testPassword)
	return r
}

// doRequest sends a request. Each header has the form "Name: value".
func (s *testServer) doRequest(method, path, body string, headers ...string) pagetest.Response {
	s.t.Helper()
	r := newAuthedRequest(s, method, path, strings.NewReader(body))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	return s.send(r)
}

func (s *testServer) send(r *http.Request) pagetest.Response {
	s.t.Helper()
	resp, err := http.DefaultTransport.RoundTrip(r)
	return pagetest.Read(s.t, resp, err)
}

// expectStatus sends a request and checks the status of the response.
func (s *testServer) expectStatus(status int, method, path, body string, headers ...string) pagetest.Response {
	s.t.Helper()
	a := s.doRequest(method, path, body, headers...).WantStatus(status)
	return a
}

func (s *testServer) expectBody(path, body string) {
	s.t.Helper()
	if a := s.expectStatus(200, "GET", path, ""); a.Body != body {
		s.t.Errorf("GET %s: got %q, want %q", path, a.Body, body)
	}
}

func TestPut_ReportsCopiesAndETag(t *testing.T) {
	d := newTestServer(t)
	d.store.DurableCopies = 2
	first := d.expectStatus(201, "PUT", "/a.txt", "one")
	if first.Header.Get("Redhen-Kept") != "2" || first.Header.Get("ETag") == "" {
		t.Errorf("got headers %v", first.Header)
	}
	d.store.DurableCopies = 1
	second := d.expectStatus(204, "PUT", "/a.txt", "two")
	if second.Header.Get("Redhen-Kept") != "1" || second.Header.Get("ETag") == first.Header.Get("ETag") {
		t.Errorf("got headers %v", second.Header)
	}
	got := d.expectStatus(200, "GET", "/a.txt", "")
	if got.Body != "two" || got.Header.Get("ETag") != second.Header.Get("ETag") {
		t.Errorf("got %q with %v", got.Body, got.Header)
	}
	if !strings.HasPrefix(got.Header.Get("Content-Type"), "text/plain") {
		t.Errorf("got type %q", got.Header.Get("Content-Type"))
	}
}

func TestPut_EnforcesMinCopies(t *testing.T) {
	d := newTestServer(t)
	d.store.DurableCopies = 1
	a := d.expectStatus(503, "PUT", "/a", "x", "Redhen-Insist: 2")
	if !strings.Contains(a.Body, "second house") || a.Header.Get("Retry-After") == "" {
		t.Errorf("got %q, %v", a.Body, a.Header)
	}
	d.expectStatus(404, "GET", "/a", "")
	d.store.DurableCopies = 2
	d.expectStatus(201, "PUT", "/a", "x", "Redhen-Insist: 2")
	d.expectStatus(400, "PUT", "/a", "x", "Redhen-Insist: many")
}

func TestPut_ETagPreconditions(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(412, "PUT", "/a", "x", "If-Match: *")
	tag := d.expectStatus(201, "PUT", "/a", "one", "If-None-Match: *").Header.Get("ETag")
	d.expectStatus(412, "PUT", "/a", "x", "If-None-Match: *")
	d.expectStatus(412, "PUT", "/a", "x", "If-None-Match: "+tag)
	d.expectStatus(412, "PUT", "/a", "x", `If-Match: "nonsense"`)
	newer := d.expectStatus(204, "PUT", "/a", "two", "If-Match: "+tag).Header.Get("ETag")
	d.expectStatus(412, "PUT", "/a", "x", "If-Match: "+tag)
	d.expectStatus(204, "PUT", "/a", "three", `If-Match: "other", `+newer)
	d.expectBody("/a", "three")
}

func TestPut_RejectsInvalidRequests(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/dir", "")
	d.expectStatus(409, "PUT", "/none/a", "x")
	d.expectStatus(405, "PUT", "/dir", "x")
	d.expectStatus(405, "PUT", "/dir/", "x")
	d.expectStatus(405, "PUT", "", "x")
	d.expectStatus(400, "PUT", "/a", "x", "Content-Range: bytes 0-0/2")
	d.expectStatus(400, "PUT", "/a%00b", "x")
	d.expectStatus(400, "PUT", "/a", "x", "X-OC-Mtime: yesterday")
	d.expectStatus(201, "PUT", "/file", "x")
	d.expectStatus(409, "PUT", "/file/a", "x")
}

func TestPut_PreservesClientModTime(t *testing.T) {
	d := newTestServer(t)
	a := d.expectStatus(201, "PUT", "/a", "x", "X-OC-Mtime: 1234567890.5")
	if a.Header.Get("X-OC-Mtime") != "accepted" {
		t.Errorf("got %v", a.Header)
	}
	if got := d.doRequest("HEAD", "/a", "").Header.Get("Last-Modified"); got != "Fri, 13 Feb 2009 23:31:30 GMT" {
		t.Errorf("got %s", got)
	}
}

func TestPut_TruncatedBodyChangesNothing(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "whole")
	w := d.serveDirect("PUT", "/a", io.MultiReader(strings.NewReader("par"), failingReader{}))
	if w.Code != 400 || !strings.Contains(w.Body.String(), "The upload is incomplete") {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
	d.expectBody("/a", "whole")
}

// hookReader yields size zero bytes and calls onRead before each read.
type hookReader struct {
	size   int64
	onRead func()
}

func (r *hookReader) Read(p []byte) (int, error) {
	if r.size == 0 {
		return 0, io.EOF
	}
	r.onRead()
	n := min(r.size, int64(len(p)))
	clear(p[:n])
	r.size -= n
	return int(n), nil
}

// serveDirect calls the handler directly, without a network connection.
func (s *testServer) serveDirect(method, path string, body io.Reader) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "/dav/anna"+path, body)
	r.SetBasicAuth(testName, testPassword)
	w := httptest.NewRecorder()
	NewHandler(s.cfg).ServeHTTP(w, r)
	return w
}

func TestPut_ConcurrentEditCreatesConflictCopy(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a.txt", "old")
	once := false
	w := d.serveDirect("PUT", "/a.txt", &hookReader{4, func() {
		if !once {
			once = true
			d.expectStatus(204, "PUT", "/a.txt", "theirs")
		}
	}})
	conflictCopy := w.Header().Get("Redhen-Beside")
	if w.Code != 204 || !strings.Contains(conflictCopy, "kept") || w.Header().Get("ETag") != "" {
		t.Errorf("got %d, %v", w.Code, w.Header())
	}
	d.expectBody("/a.txt", "theirs")
	d.expectBody(conflictCopy, "\x00\x00\x00\x00")
}

func TestPut_StreamsInBoundedMemory(t *testing.T) {
	testtier.LongOnly(t)
	d := newTestServer(t)
	var peakHeap, reads uint64
	w := d.serveDirect("PUT", "/big", &hookReader{96 << 20, func() {
		if reads++; reads%64 == 0 {
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			peakHeap = max(peakHeap, m.HeapAlloc)
		}
	}})
	if w.Code != 201 || peakHeap == 0 || peakHeap > 32<<20 {
		t.Errorf("got %d, %d bytes of memory", w.Code, peakHeap)
	}
}

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

func TestGet_Ranges(t *testing.T) {
	d := newTestServer(t)
	big := strings.Repeat("0123456789abcdef", 3<<16) // three chunks
	tag := d.expectStatus(201, "PUT", "/big", big).Header.Get("ETag")
	a := d.expectStatus(206, "GET", "/big", "", "Range: bytes=1048570-1048585")
	if want := big[1048570:1048586]; a.Body != want || a.Header.Get("Content-Range") != "bytes 1048570-1048585/3145728" {
		t.Errorf("got %q, %v", a.Body, a.Header)
	}
	d.expectStatus(416, "GET", "/big", "", "Range: bytes=99999999-")
	d.expectStatus(304, "GET", "/big", "", "If-None-Match: "+tag)
	d.expectStatus(200, "GET", "/big", "", "Range: bytes=0-1", `If-Range: "other"`)
	if a := d.expectStatus(200, "HEAD", "/big", ""); a.Header.Get("Content-Length") != "3145728" {
		t.Errorf("got %v", a.Header)
	}
	d.expectBody("/big", big)
}

func TestGet_UnavailableContentReturns503(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/big", strings.Repeat("x", 1<<20))
	d.store.MakeChunksUnavailable()
	a := d.expectStatus(503, "GET", "/big", "")
	if !strings.Contains(a.Body, "offline") || a.Header.Get("ETag") != "" {
		t.Errorf("got %q, %v", a.Body, a.Header)
	}
	d.expectStatus(200, "HEAD", "/big", "")
}

func TestHandler_RequiresAuthentication(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/a", "secret")
	for _, method := range []string{"GET", "PUT", "DELETE", "PROPFIND", "MOVE", "COPY", "LOCK", "UNLOCK", "MKCOL", "PROPPATCH", "POST"} {
		r := httptest.NewRequest(method, "/dav/anna/a", nil)
		w := httptest.NewRecorder()
		NewHandler(d.cfg).ServeHTTP(w, r)
		if w.Code != 401 || len(w.Result().Header.Values("WWW-Authenticate")) != 2 || strings.Contains(w.Body.String(), "secret") {
			t.Errorf("%s: got %d %s", method, w.Code, w.Body)
		}
	}
}

func TestGet_SandboxesUploadedHTML(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "PUT", "/evil.html", "<script>alert(1)</script>")
	head := d.expectStatus(200, "GET", "/evil.html", "").Header
	if head.Get("Content-Security-Policy") != "sandbox" || head.Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("got %v", head)
	}
}

func TestOptions(t *testing.T) {
	d := newTestServer(t)
	a := d.expectStatus(200, "OPTIONS", "/", "")
	if a.Header.Get("DAV") != "1, 2" || !strings.Contains(a.Header.Get("Allow"), "PROPFIND") {
		t.Errorf("got %v", a.Header)
	}
	d.expectStatus(405, "POST", "/a", "x")
}

func TestMkcol(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/a", "")
	d.expectStatus(405, "MKCOL", "/a", "")
	d.expectStatus(409, "MKCOL", "/x/y", "")
	d.expectStatus(415, "MKCOL", "/b", "<xml/>")
	d.expectStatus(405, "GET", "/a", "")
}

func TestDelete(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/a", "")
	tag := d.expectStatus(201, "PUT", "/a/f", "x").Header.Get("ETag")
	d.expectStatus(412, "DELETE", "/a/f", "", `If-Match: "other"`)
	d.expectStatus(204, "DELETE", "/a/f", "", "If-Match: "+tag)
	d.expectStatus(404, "DELETE", "/a/f", "")
	d.expectStatus(201, "PUT", "/a/g", "x")
	d.expectStatus(204, "DELETE", "/a/", "")
	d.expectStatus(404, "GET", "/a/g", "")
	d.expectStatus(405, "DELETE", "/", "")
}

func TestMove(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/a", "")
	d.expectStatus(201, "PUT", "/a/f", "one")
	d.expectStatus(201, "PUT", "/g", "two")
	d.expectStatus(201, "MOVE", "/a/f", "", "Destination: "+d.url+"/a/new%20name")
	d.expectBody("/a/new%20name", "one")
	d.expectStatus(404, "GET", "/a/f", "")
	d.expectStatus(412, "MOVE", "/g", "", "Destination: "+d.url+"/a/new%20name", "Overwrite: F")
	d.expectStatus(204, "MOVE", "/g", "", "Destination: "+d.url+"/a/new%20name")
	d.expectBody("/a/new%20name", "two")
	d.expectStatus(201, "MOVE", "/a", "", "Destination: /dav/anna/b")
	d.expectBody("/b/new%20name", "two")
	d.expectStatus(403, "MOVE", "/b", "", "Destination: "+d.url+"/b/c")
	d.expectStatus(403, "MOVE", "/b", "", "Destination: "+d.url+"/b")
	d.expectStatus(409, "MOVE", "/b", "", "Destination: "+d.url+"/none/c")
	d.expectStatus(404, "MOVE", "/none", "", "Destination: "+d.url+"/c")
	d.expectStatus(502, "MOVE", "/b", "", "Destination: http://elsewhere.example/dav/anna/c")
	d.expectStatus(502, "MOVE", "/b", "", "Destination: /dav/strangers/c")
	d.expectStatus(400, "MOVE", "/b", "")
}

func TestCopy_DoesNotReuploadContent(t *testing.T) {
	d := newTestServer(t)
	big := strings.Repeat("x", 2<<20)
	d.expectStatus(201, "MKCOL", "/a", "")
	d.expectStatus(201, "MKCOL", "/a/sub", "")
	d.expectStatus(201, "PUT", "/a/sub/big", big)
	d.expectStatus(201, "PUT", "/a/f", "one")
	uploads := d.store.UploadCount()
	a := d.expectStatus(201, "COPY", "/a", "", "Destination: "+d.url+"/b")
	if a.Header.Get("Redhen-Kept") != "1" {
		t.Errorf("got %v", a.Header)
	}
	if n := d.store.UploadCount() - uploads; n != 0 {
		t.Errorf("%d uploads", n)
	}
	d.expectBody("/b/sub/big", big)
	d.expectBody("/a/f", "one")
	d.expectStatus(201, "COPY", "/a", "", "Destination: "+d.url+"/shallow", "Depth: 0")
	d.expectStatus(404, "GET", "/shallow/f", "")
	d.expectStatus(412, "COPY", "/a/f", "", "Destination: "+d.url+"/b/f", "Overwrite: F")
	d.expectStatus(204, "COPY", "/a/sub/big", "", "Destination: "+d.url+"/b/f")
	d.expectBody("/b/f", big)
	d.expectStatus(204, "COPY", "/a/f", "", "Destination: "+d.url+"/b/sub")
	d.expectBody("/b/sub", "one")
	d.expectStatus(403, "COPY", "/a", "", "Destination: "+d.url+"/a/sub/a")
}
