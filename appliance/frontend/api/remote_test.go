package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"redhen/provision/testtier/testkit"
)

var addressCases = map[string]string{
	"anna@mill.local":                          "anna http://mill.local",
	"\u00a0 Anna@MILL.Local. \n":               "Anna http://mill.local.",
	"mill.local":                               " http://mill.local",
	"anna@mill":                                "anna http://mill",
	"anna@mill.fritz.box:81":                   "anna http://mill.fritz.box:81",
	"anna@mill.local:8443":                     "anna https://mill.local:8443",
	"anna@hens.example.org":                    "anna https://hens.example.org",
	"anna@hens.example.org:8080":               "anna http://hens.example.org:8080",
	"anna@https://hens.example.org:8443/":      "anna https://hens.example.org:8443",
	"HTTP://anna%20berg@hens.example.org":      "anna berg http://hens.example.org",
	"anna@example.org@mill.local":              "anna@example.org http://mill.local",
	"anna@http://mill.local/files/a@b?c=d#e":   "anna http://mill.local",
	"mill.local/login?next=https://mia@x:1/":   " http://mill.local",
	"anna@192.168.1.7:8081":                    "anna http://192.168.1.7:8081",
	"anna@100.64.1.7":                          "anna http://100.64.1.7",
	"anna@198.51.100.9":                        "anna https://198.51.100.9",
	"anna@::ffff:198.51.100.9":                 "anna https://[::ffff:198.51.100.9]",
	"anna@FD00::7":                             "anna http://[fd00::7]",
	"anna@[2001:db8::7]:444":                   "anna https://[2001:db8::7]:444",
	"anna@fe80::7%enP2":                        "anna http://[fe80::7%25enP2]",
	"http://anna@[fe80::7%25eth0]:8080/circle": "anna http://[fe80::7%25eth0]:8080",

	"anna:sesame@mill.local":           errPasswordInAddress.Error(),
	"https://anna:sesame@mill.local":   errPasswordInAddress.Error(),
	"anna%3Asesame@https://mill.local": errPasswordInAddress.Error(),
	"anna:ses/ame@mill.local":          errBadAddress.Error(),
	"":                                 errBadAddress.Error(),
	"anna@":                            errBadAddress.Error(),
	"anna@mill local":                  errBadAddress.Error(),
	"anna@mill.local:0":                errBadAddress.Error(),
	"anna@mill.local:70000":            errBadAddress.Error(),
	"anna@http:/mill.local":            errBadAddress.Error(),
	"anna@ftp://mill.local":            errBadAddress.Error(),
	"anna@http://mia@mill.local":       errBadAddress.Error(),
}

func TestParseAddress(t *testing.T) {
	for text, want := range addressCases {
		a, err := ParseAddress(text)
		got := a.Login + " " + a.Origin.String()
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func FuzzParseAddress(f *testing.F) {
	for text := range addressCases {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a, err := ParseAddress(text)
		if err == nil && (a.Origin.Hostname() == "" || a.Origin != url.URL{Scheme: a.Origin.Scheme, Host: a.Origin.Host} || strings.Contains(a.Login, ":")) {
			t.Errorf("%q: %+v", text, a)
		}
	})
}

// The tests declare one operation of each kind.
var (
	testAction   = Op[None, None]{Route: "POST /v1/restart", Access: BoxKeeper}
	testStream   = StreamOp[None, testProgress]{Route: "POST /v1/scrub", Access: BoxKeeper}
	testDownload = RawOp[None]{Route: "GET /v1/file", Access: User}
	testUpload   = RawOp[testFile]{Route: "PUT /v1/update", Access: BoxKeeper}
)

type testFile struct{ Upload }

type testProgress struct {
	Done  bool   `json:"done"`
	Error *Error `json:"error"`
}

func (p testProgress) FinalStatus() (bool, *Error) { return p.Done, p.Error }

// wantBody checks that an operation succeeds with the given response.
func wantBody[In any](t *testing.T, op RawOp[In], c *Client, in In, want string) {
	t.Helper()
	body, err := op.OpenBody(t.Context(), c, in)
	testkit.Must(t, err)
	defer body.Close()
	if got, err := io.ReadAll(body); err != nil || string(got) != want {
		t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

// fakeBox is a server on the loopback interface that counts its connections.
type fakeBox struct {
	*httptest.Server
	connections atomic.Int32
}

func startFakeBox(t *testing.T, start func(*httptest.Server), h http.HandlerFunc) *fakeBox {
	b := &fakeBox{Server: httptest.NewUnstartedServer(h)}
	b.Config.ErrorLog = log.New(io.Discard, "", 0)
	b.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			b.connections.Add(1)
		}
	}
	start(b.Server)
	t.Cleanup(b.Close)
	return b
}

func (b *fakeBox) client() *Client {
	origin, _ := url.Parse(b.URL) // httptest's URLs are valid
	return NewRemoteClient(*origin, func() (string, string, error) { return "anna", "sesame", nil })
}

func respond(status int, kind, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if w.Header().Set("Content-Type", kind); header != nil {
			w.Header().Set(header[0], header[1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func wantMessage(t *testing.T, err error, want string) {
	t.Helper()
	if e, ok := errors.AsType[*Error](err); !ok || !strings.Contains(e.Message, want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestRemoteClient_ExplainsFailures(t *testing.T) {
	other := startFakeBox(t, (*httptest.Server).Start, respond(200, "application/json", "{}"))
	const unsupported = "does not accept this command over the network"
	for _, c := range []struct {
		want    string
		handler http.HandlerFunc
	}{
		{"did not accept the password of anna", respond(401, "text/plain", "Log in.")},
		{"Try again in 40 seconds", respond(429, "text/plain", "Wait.", "Retry-After", "40")},
		{"This box is locked.", respond(503, "text/plain", "This box is locked.\n")},
		{"Only a keeper", respond(403, "application/json", `{"code":"forbidden","sentence":"Only a keeper can."}`)},
		{"cannot answer now (status 502)", respond(502, "text/html", "<h1>Bad gateway")},
		{"redirects to " + other.URL, respond(307, "text/html", "", "Location", other.URL+"/v1/restart")},
		{unsupported, respond(303, "text/html", "", "Location", "/login")},
		{unsupported, respond(404, "text/html", "<h1>Not found")},
		{unsupported, respond(405, "text/plain", "Method Not Allowed")},
		{unsupported, respond(200, "text/html", "<h1>Your router")},
		{unsupported, respond(200, "text/plain", "OK")},
		{"may or may not have taken effect", respond(200, "application/json", "{", "Content-Length", "9")},
		{"may or may not have taken effect", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }},
	} {
		client := startFakeBox(t, (*httptest.Server).Start, c.handler).client()
		wantMessage(t, testAction.Run(t.Context(), client, None{}), c.want)
		wantMessage(t, testStream.Run(t.Context(), client, None{}, func(testProgress) {}), c.want)
	}
	if other.connections.Load() > 0 {
		t.Error("the client followed a redirect to another server")
	}
}

func TestRemoteClient_SendsNoPlaintextToTheInternet(t *testing.T) {
	box := startFakeBox(t, (*httptest.Server).Start, respond(200, "application/json", "{}"))
	client := box.client()
	client.remote.isInternet = netip.Addr.IsLoopback
	wantMessage(t, testAction.Run(t.Context(), client, None{}), "outside your home network")
	if box.connections.Load() > 0 {
		t.Error("the client connected")
	}
}

func TestRemoteClient_VerifiesCertificateAndReusesConnection(t *testing.T) {
	var requests atomic.Int32
	box := startFakeBox(t, (*httptest.Server).StartTLS, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if strings.HasSuffix(r.URL.Path, "/file") {
			respond(200, "text/html", "<p>Hens")(w, r)
		} else {
			respond(200, "application/json", "[]"+strings.Repeat(" ", 10_000))(w, r)
		}
	})
	client := box.client()
	client.remote.isInternet = netip.Addr.IsLoopback
	if wantMessage(t, testAction.Run(t.Context(), client, None{}), "certificate is not valid"); requests.Load() > 0 {
		t.Error("the password was sent")
	}
	client = box.client() // the first client's goroutines may still read its settings
	client.remote.isInternet = netip.Addr.IsLoopback
	client.remote.tlsConfig = box.Client().Transport.(*http.Transport).TLSClientConfig
	client.remote.pool.MaxConnsPerHost = 1 // a request must not overtake the return of the connection
	for range 3 {
		testkit.Must(t, testAction.Run(t.Context(), client, None{}))
		wantBody(t, testDownload, client, None{}, "<p>Hens")
	}
	if n := box.connections.Load(); n != 2 {
		t.Errorf("%d connections, want the refused one and one more", n)
	}
}

func TestRemoteClient_SendsUploadOnlyAfterTheLogin(t *testing.T) {
	refused := strings.NewReader("release")
	_, err := testUpload.Open(t.Context(), startFakeBox(t, (*httptest.Server).Start, respond(401, "text/plain", "")).client(), testFile{Upload{refused, refused.Size()}})
	if wantMessage(t, err, "did not accept the password"); refused.Len() == 0 {
		t.Error("the file was sent in vain")
	}
	box := startFakeBox(t, (*httptest.Server).Start, func(w http.ResponseWriter, r *http.Request) {
		file, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "Installed the %s.", file)
	})
	wantBody(t, testUpload, box.client(), testFile{Upload{Content: strings.NewReader("release")}}, "Installed the release.")
}

func TestRemoteClient_FindsLocalNameWithoutTheSystem(t *testing.T) {
	box := startFakeBox(t, (*httptest.Server).Start, respond(200, "application/json", "{}"))
	for label, isFound := range map[string]bool{"mill": true, "barn": false} {
		client := box.client()
		client.remote.origin.Host = label + ".local:" + client.remote.origin.Port()
		client.remote.resolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no DNS") }}
		client.remote.lookupMDNS = func(_ context.Context, label string) ([]netip.Addr, error) {
			return map[string][]netip.Addr{"mill": {netip.MustParseAddrPort(box.Listener.Addr().String()).Addr()}}[label], nil
		}
		if err := testAction.Run(t.Context(), client, None{}); !isFound {
			wantMessage(t, err, "Check the address")
		} else if err != nil {
			t.Error(err)
		}
	}
}
