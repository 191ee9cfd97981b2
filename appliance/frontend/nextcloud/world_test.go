package nextcloud_test

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/nextcloud"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const (
	login     = "mia"
	password  = "her own password"
	appSecret = "hen-00000-11111-22222-33333"
	files     = "/remote.php/dav/files/mia"

	androidAgent = "Mozilla/5.0 (Android) Nextcloud-android/3.33.0"
	iPhoneAgent  = "Mozilla/5.0 (iOS) Nextcloud-iOS/7.1.0"
	desktopAgent = "Mozilla/5.0 (Linux) mirall/3.7.3 (Nextcloud)"
)

// world is the door of one box with one person.
type world struct {
	t       testing.TB
	door    http.Handler
	store   *spacetest.Store
	files   *space.FS
	alone   bool
	open    bool // it shows writes that are not decided
	unsure  error
	notices []status.Notice
	ended   []string // device passwords
}

func newWorld(t testing.TB) *world {
	w := &world{t: t, store: spacetest.New(t)}
	w.store.Houses = 2
	w.files = space.New(space.Config{Store: w.store, Account: "a1", Usage: func(context.Context) (space.Usage, error) {
		return space.Usage{Used: 25, Available: 75, Known: true}, nil
	}})
	uploads := upload.New(nil)
	t.Cleanup(uploads.Close)
	w.door = nextcloud.New(nextcloud.Config{
		People: w, Devices: w, Uploads: uploads, Previews: thumbnail.New(thumbnail.Config{}), Organizer: organizer.New(), Purge: w.purge, Now: w.store.Now,
		Notices: func(*http.Request, ident.AccountID, string) ([]status.Notice, error) {
			return append([]status.Notice(nil), w.notices...), nil
		},
	}).Before(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusTeapot)
		io.Copy(w, r.Body)
	}))
	if _, err := w.files.Mkdir(t.Context(), "/Photos", space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	return w
}

func (w *world) Person(_ context.Context, name, secret string) (nextcloud.Person, error) {
	if w.unsure != nil {
		return nextcloud.Person{}, w.unsure
	}
	if account.CleanName(name) != login || secret != password && secret != appSecret {
		return nextcloud.Person{}, account.ErrWrong
	}
	return nextcloud.Person{ID: "a1", Login: login, FullName: "Mia <M>", Space: 0xfedcba9876543210, Files: w.files, Marks: w}, nil
}

func (w *world) LetAppIn(context.Context, string, string) (string, error) { return appSecret, nil }

func (w *world) EndDevice(_ context.Context, _, secret string) error {
	w.ended = append(w.ended, secret)
	return nil
}

func (w *world) Barrier(context.Context) error {
	if w.alone {
		return space.ErrBehind
	}
	return nil
}

func (w *world) Shown(context.Context) (string, bool, error) { return "mark", w.open, nil }
func (w *world) Has(context.Context, string) error           { return nil }

func (w *world) purge(ctx context.Context, who nextcloud.Person, node catalog.NodeID) error {
	rows, _ := w.store.Removed(ctx, "", 100)
	op := catalog.Op{Kind: catalog.Purge}
	for _, r := range rows {
		if node == catalog.Root || node == r.Entry.Node {
			op.Purge = append(op.Purge, r.Mark())
		}
	}
	if len(op.Purge) == 0 {
		return space.ErrNotFound
	}
	_, _, err := w.store.Write(ctx, who.ID, op, 0)
	return err
}

// app is a program at the door.
type app struct {
	*world
	agent, password string
}

func (w *world) app(agent string) app { return app{w, agent, appSecret} }

func (a app) with(password string) app {
	a.password = password
	return a
}

type answer struct{ *httptest.ResponseRecorder }

func (a app) send(method, target string, body io.Reader, header ...string) answer {
	r := httptest.NewRequestWithContext(a.t.Context(), method, "https://hens.example"+target, body)
	r.Header.Set("User-Agent", a.agent)
	if a.password != "" {
		r.SetBasicAuth(login, a.password)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	a.door.ServeHTTP(w, r)
	return answer{w}
}

// want sends a request that must get a status.
func (a app) want(status int, method, target, body string, header ...string) answer {
	a.t.Helper()
	got := a.send(method, target, strings.NewReader(body), header...)
	if got.Code != status {
		a.t.Fatalf("%s %s: %d, want %d: %s", method, target, got.Code, status, got.Body)
	}
	return got
}

// holds checks the bytes of a file.
func (a app) holds(path, want string) {
	a.t.Helper()
	if got := a.want(200, "GET", files+path, "").Body.String(); got != want {
		a.t.Errorf("%s has %d bytes %.20q, want %d %.20q", path, len(got), got, len(want), want)
	}
}

// at returns the value in a JSON answer that keys lead to, nil when there is none.
func (a answer) at(path string) (v any) {
	_ = json.Unmarshal(a.Body.Bytes(), &v) // then there is none
	for key := range strings.SplitSeq(path, "/") {
		if list, ok := v.([]any); ok && key == "0" && len(list) > 0 {
			v = list[0]
			continue
		}
		o, _ := v.(map[string]any)
		v = o[key]
	}
	return v
}

// row is one response of a list: "href", and the properties of its first propstat by their written names.
type row map[string]string

// rows reads a list as the iPhone does: by the letters of its prefixes, and the first propstat alone.
func (a answer) rows(t testing.TB) (rows []row) {
	t.Helper()
	var open []string
	var propstats int
	for d := xml.NewDecoder(strings.NewReader(a.Body.String())); ; {
		token, err := d.RawToken()
		if err == io.EOF {
			return rows
		}
		if err != nil {
			t.Fatal(err)
		}
		text := ""
		switch token := token.(type) {
		case xml.StartElement:
			open = append(open, token.Name.Space+":"+token.Name.Local)
			if at := strings.Join(open, " "); at == "d:multistatus d:response" {
				rows, propstats = append(rows, row{}), 0
			} else if at == "d:multistatus d:response d:propstat" {
				propstats++
			}
		case xml.EndElement:
			open = open[:len(open)-1]
			continue
		case xml.CharData:
			text = string(token)
		}
		at := strings.Join(open, " ")
		if name, ok := strings.CutPrefix(at, "d:multistatus d:response d:propstat d:prop "); ok && propstats == 1 {
			rows[len(rows)-1][name] += text
		} else if at == "d:multistatus d:response d:href" {
			plain, _ := url.PathUnescape(text) // a wrong one is found wrong
			rows[len(rows)-1]["href"] += plain
		}
	}
}

func paths(rows []row) (list []string) {
	for _, r := range rows {
		list = append(list, strings.TrimPrefix(r["href"], files))
	}
	return list
}

// props is the XML that names properties such as "d:getetag".
func props(names string) string {
	return "<d:prop><" + strings.Join(strings.Fields(names), "/><") + "/></d:prop>"
}

const namespaces = ` xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns" xmlns:nc="http://nextcloud.org/ns"`

func propfind(names string) string {
	return `<?xml version="1.0" encoding="UTF-8"?><d:propfind` + namespaces + `>` + props(names) + `</d:propfind>`
}

func searchFor(names, scope, where, rest string) string {
	return `<?xml version="1.0"?><d:searchrequest` + namespaces + `><d:basicsearch><d:select>` + props(names) + `</d:select><d:from><d:scope><d:href>` + scope +
		`</d:href><d:depth>infinity</d:depth></d:scope></d:from><d:where>` + where + `</d:where>` + rest + `</d:basicsearch></d:searchrequest>`
}

func compare(operator, prop, literal string) string {
	return "<d:" + operator + ">" + props(prop) + "<d:literal>" + literal + "</d:literal></d:" + operator + ">"
}
