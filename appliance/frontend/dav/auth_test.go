package dav

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"

	"redhen/appliance/account"
	"redhen/provision/ident"
)

const (
	testRealm    = "redhen"
	testName     = "anna"
	testPassword = "correct horse"
	testAccount  = ident.AccountID("00000000000000aa")
)

// fakeSecrets knows one account.
type fakeSecrets struct{}

func (fakeSecrets) CheckPassword(_ context.Context, name, password string) (ident.AccountID, error) {
	return verdict(name == testName && password == testPassword)
}

func (fakeSecrets) Digests(_ context.Context, name, realm string) (ident.AccountID, []string) {
	if name != testName {
		return "", nil
	}
	return testAccount, []string{md5hex(name + ":" + realm + ":an older device"), md5hex(name + ":" + realm + ":" + testPassword)}
}

// digestRequest returns a request signed as RFC 7616 says, and the header's fields.
func digestRequest(method, uri, nonce, password string) *http.Request {
	r := httptest.NewRequest(method, uri, nil)
	response := md5hex(strings.Join([]string{
		md5hex(testName + ":" + testRealm + ":" + password), nonce, "00000001", "c", "auth", md5hex(method + ":" + uri)}, ":"))
	r.Header.Set("Authorization", `Digest username="`+testName+`", realm="`+testRealm+`", nonce="`+nonce+`", uri="`+uri+
		`", cnonce="c", nc=00000001, qop=auth, algorithm=MD5, response="`+response+`"`)
	return r
}

func TestBasic(t *testing.T) {
	p := NewPasswords(fakeSecrets{}, testRealm, nil)
	for password, want := range map[string]bool{testPassword: true, "wrong": false, "": false} {
		r := httptest.NewRequest("GET", "/dav/", nil)
		r.SetBasicAuth(testName, password)
		head := http.Header{}
		id, ok := letIn(p.Authenticate(head, r))
		if ok != want || ok && id != testAccount {
			t.Errorf("%q: got %v, %v", password, id, ok)
		}
		if challenged := len(head.Values("WWW-Authenticate")) == 2; challenged == want {
			t.Errorf("%q: challenges %v", password, head)
		}
	}
}

// hashed is the record of one password, judged as the circle does.
type hashed struct {
	*account.Hasher
	record []byte
}

func (h hashed) CheckPassword(ctx context.Context, _, password string) (ident.AccountID, error) {
	ok, err := h.Check(ctx, h.record, password)
	return verdict(ok && err == nil)
}

func (hashed) Digests(context.Context, string, string) (ident.AccountID, []string) { return "", nil }

// TestPasswordsInOldBytes: a program that is older than UTF-8 in passwords is let in, whichever
// coding its system has: few bytes do not tell which, so all are tried.
func TestPasswordsInOldBytes(t *testing.T) {
	h := account.NewHasher(account.Cost{Passes: 1, Memory: 64})
	for password, system := range map[string]encoding.Encoding{
		"drei schöne Hühner": charmap.Windows1252, "zażółć gęślą": charmap.Windows1250, "красная курица": charmap.Windows1251, "drei schöne Eier": charmap.Macintosh,
		"红母鸡的密码是这个": simplifiedchinese.GBK,
	} {
		record, err := h.Password(t.Context(), password)
		if err != nil {
			t.Fatal(err)
		}
		old, err := system.NewEncoder().String(password)
		if err != nil {
			t.Fatal(err)
		}
		p := NewPasswords(hashed{h, record}, testRealm, nil)
		for sent, want := range map[string]bool{password: true, old: true, old + "x": false} {
			r := httptest.NewRequest("GET", "/dav/", nil)
			r.SetBasicAuth(testName, sent)
			if _, ok := letIn(p.Authenticate(http.Header{}, r)); ok != want {
				t.Errorf("%q, sent as %q: let in %v", password, sent, ok)
			}
		}
	}
}

// TestWhoIsOfferedDigest: file managers take it when they can, and it knows only the
// passwords of programs; Windows takes nothing else over plain http.
func TestWhoIsOfferedDigest(t *testing.T) {
	p := NewPasswords(fakeSecrets{}, testRealm, nil)
	for _, x := range []struct {
		agent       string
		plain, safe bool
	}{
		{"Microsoft-WebDAV-MiniRedir/10.0.19045", true, false},
		{"curl/7.88.1", true, true},
		{"davfs2/1.6.1 neon/0.32.2", false, false},
		{"gvfs/1.50.3", false, false},
		{"WebDAVFS/3.0.0 (03008000) Darwin/22.1.0 (x86_64)", false, false},
		{"Mozilla/5.0 (X11; Linux x86_64) KIO/5.103 dolphin/22.12.3", false, false},
	} {
		for url, want := range map[string]bool{"http://box/dav/": x.plain, "https://box/dav/": x.safe} {
			r, head := httptest.NewRequest("PROPFIND", url, nil), http.Header{}
			r.Header.Set("User-Agent", x.agent)
			p.Authenticate(head, r)
			all := head.Values("WWW-Authenticate")
			if got := strings.HasPrefix(all[0], "Digest "); got != want || !strings.HasPrefix(all[len(all)-1], "Basic ") {
				t.Errorf("%s at %s: got %q", x.agent, url, all)
			}
		}
	}
}

func TestDigest(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	p := NewPasswords(fakeSecrets{}, testRealm, func() time.Time { return now })
	other := NewPasswords(fakeSecrets{}, testRealm, func() time.Time { return now })
	otherMethod := digestRequest("GET", "/dav/x", p.nonce(now), testPassword)
	otherMethod.Method = "DELETE"
	otherPath := digestRequest("GET", "/dav/x", p.nonce(now), testPassword)
	otherPath.URL.Path, otherPath.RequestURI = "/dav/y", "/dav/y"
	tests := map[string]struct {
		r         *http.Request
		ok, stale bool
	}{
		"right":            {digestRequest("PUT", "/dav/x?y=1", p.nonce(now), testPassword), true, false},
		"wrong password":   {digestRequest("PUT", "/dav/x", p.nonce(now), "wrong"), false, false},
		"old nonce":        {digestRequest("PUT", "/dav/x", p.nonce(now.Add(-time.Hour)), testPassword), false, true},
		"old and wrong":    {digestRequest("PUT", "/dav/x", p.nonce(now.Add(-time.Hour)), "wrong"), false, false},
		"before a restart": {digestRequest("PUT", "/dav/x", other.nonce(now), testPassword), false, true},
		"other method":     {otherMethod, false, false},
		"other path":       {otherPath, false, false},
		"nothing":          {httptest.NewRequest("GET", "/dav/x", nil), false, false},
	}
	for name, c := range tests {
		head := http.Header{}
		id, ok := letIn(p.Authenticate(head, c.r))
		stale := strings.Contains(head.Get("WWW-Authenticate"), "stale=true")
		if ok != c.ok || stale != c.stale || ok != (id == testAccount) {
			t.Errorf("%s: got %q, %v, stale %v", name, id, ok, stale)
		}
	}
}

// The values are those of RFC 7616 §3.9.1.
func TestDigestArithmeticIsThatOfTheRFC(t *testing.T) {
	ha1 := md5hex("Mufasa:http-auth@example.org:Circle of Life")
	ha2 := md5hex("GET:/dir/index.html")
	got := md5hex(ha1 + ":7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v:00000001:f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ:auth:" + ha2)
	if want := "8ca523f5e9506fed4657c9700eebdbec"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestParseParams(t *testing.T) {
	got := parseParams(` username="a \"b\"", uri = "/x,y" ,nc=0001,qop=auth`)
	want := map[string]string{"username": `a "b"`, "uri": "/x,y", "nc": "0001", "qop": "auth"}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

func FuzzParseParams(f *testing.F) {
	f.Add(`username="a", nc=1`)
	f.Fuzz(func(t *testing.T, s string) {
		if n := len(parseParams(s)); n > maxParams {
			t.Errorf("%d parameters", n)
		}
	})
}

func letIn(id ident.AccountID, err error) (ident.AccountID, bool) { return id, err == nil }

func verdict(right bool) (ident.AccountID, error) {
	if !right {
		return "", account.ErrWrong
	}
	return testAccount, nil
}

// unchecked looks at no password.
type unchecked struct {
	fakeSecrets
	err error
}

func (u unchecked) CheckPassword(context.Context, string, string) (ident.AccountID, error) {
	return "", u.err
}

func TestOnlyAWrongPasswordIsCalledWrong(t *testing.T) {
	for err, want := range map[error]string{
		&account.SlowError{Wait: 1500 * time.Millisecond}: "429 2 false",
		account.ErrBusy:   "429 5 false",
		account.ErrRecord: "503 30 false",
		account.ErrWrong:  "401  true",
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("PROPFIND", "/dav/", nil)
		r.SetBasicAuth(testName, testPassword)
		New(Config{Auth: NewPasswords(unchecked{err: err}, testRealm, nil)}).ServeHTTP(w, r)
		if got := fmt.Sprint(w.Code, " ", w.Header().Get("Retry-After"), " ", w.Header().Get("WWW-Authenticate") != ""); got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
