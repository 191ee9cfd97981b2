//go:build !race || long

package appliancetest_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

func idOfLogin(t *testing.T, b *appliancetest.Box, login string) (id ident.AccountID) {
	t.Helper()
	err := b.Node().Directory(func(v circlestate.View) error {
		a, _ := v.AccountByName(login)
		id = a.ID
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// diaryFor is the diary as somebody reads it.
func diaryFor(t *testing.T, b *appliancetest.Box, login string) string {
	t.Helper()
	lines, err := b.Watch().DiaryFor(idOfLogin(t, b, login), i18n.English(), 100)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(lines)
}

// saver is a program of ada's, logged in at the WebDAV door of a box.
type saver struct {
	*appliancetest.Box
	t      *testing.T
	drafts int // saved under If-Match before the text
}

func (s saver) Authenticate(http.Header, *http.Request) (ident.AccountID, error) {
	return idOfLogin(s.t, s.Box, "ada"), nil
}

func (saver) Names(context.Context, ident.AccountID) ([]string, error) { return []string{"ada"}, nil }

// ask sends a request that must get a yes.
func (s saver) ask(method, url, body string, header ...string) *httptest.ResponseRecorder {
	s.t.Helper()
	r, answer := httptest.NewRequestWithContext(s.t.Context(), method, url, strings.NewReader(body)), httptest.NewRecorder()
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	dav.New(dav.Config{Auth: s, Spaces: s}).ServeHTTP(answer, r)
	if answer.Code/100 != 2 {
		s.t.Fatalf("%s %s at %s: %d %s", method, url, s.Box.Name, answer.Code, answer.Body)
	}
	return answer
}

// inSight returns what all files in all folders say.
func (s saver) inSight() map[string]bool {
	var list struct {
		URLs []string `xml:"response>href"`
	}
	if err := xml.Unmarshal(s.ask("PROPFIND", "/dav/ada/", "", "Depth", "infinity").Body.Bytes(), &list); err != nil {
		s.t.Fatal(err)
	}
	texts := map[string]bool{}
	for _, url := range list.URLs {
		if !strings.HasSuffix(url, "/") {
			texts[s.ask("GET", url, "").Body.String()] = true
		}
	}
	return texts
}

// deeds are what programs do to a folder that has sub/f. The first six save a text.
var deeds = []string{"if-match", "plain", "if-none-match", "by-rename", "by-copy", "move-in", "remove", "remove-folder", "replace-folder", "move", "lock"}

// do does a deed, and reports whether that has saved the text.
func (s saver) do(deed, dir, text string) bool {
	file, spare := dir+"/sub/f", dir+"-"+s.Box.Name
	switch deed {
	case "if-match":
		for i := s.drafts; i >= 0; i-- {
			s.ask("PUT", file, text+strings.Repeat("~", i), "If-Match", s.ask("HEAD", file, "").Header().Get("ETag"))
		}
	case "plain":
		s.ask("PUT", file, text)
	case "if-none-match":
		s.ask("PUT", dir+"/sub/new", text, "If-None-Match", "*")
	case "by-rename":
		s.ask("PUT", spare, text)
		s.ask("MOVE", spare, "", "Destination", file, "Overwrite", "T")
	case "by-copy":
		s.ask("PUT", spare, text)
		s.ask("COPY", spare, "", "Destination", file, "Overwrite", "T")
		s.ask("DELETE", spare, "")
	case "move-in":
		s.ask("PUT", spare, text)
		s.ask("MOVE", spare, "", "Destination", dir+"/sub/new", "Overwrite", "F")
	case "remove":
		s.ask("DELETE", file, "")
	case "remove-folder":
		s.ask("DELETE", dir, "")
	case "replace-folder":
		s.ask("MKCOL", spare, "")
		s.ask("MOVE", spare, "", "Destination", dir, "Overwrite", "T")
	case "move":
		s.ask("MOVE", file, "", "Destination", spare)
	case "lock":
		s.ask("LOCK", file, `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`)
	}
	return saves(deed)
}

func saves(deed string) bool { return slices.Contains(deeds[:6], deed) }

// Rule: whatever a house apart and the others do to the same file, what either has saved last is in a
// folder at every house afterwards, and its owner alone is told.
func TestEveryYesAtTheDoorStaysInSight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		box := func(name string) saver { return saver{w.Box(name, name+" house", w.Net.Spot()), t, 0} }
		oak, mill, elm := box("oak"), box("mill"), box("elm")
		oak.Found("Henhouse", "ada")
		mill.Join(oak.Box, "bert")
		elm.Join(oak.Box, "cleo")
		w.AwaitComplete(3, 5*time.Minute)
		pairs := func(fn func(dir, apart, together string)) {
			for _, apart := range deeds {
				for _, together := range deeds {
					if saves(apart) || saves(together) {
						fn("/dav/ada/"+apart+"_"+together, apart, together)
					}
				}
			}
		}
		pairs(func(dir, _, _ string) {
			oak.ask("MKCOL", dir, "")
			oak.ask("MKCOL", dir+"/sub", "")
			oak.ask("PUT", dir+"/sub/f", "first")
		})
		w.AwaitComplete(3, time.Minute)
		elm.Spot.Cut(true)
		time.Sleep(20 * time.Second)
		elm.drafts = 23
		saved := map[string]bool{}
		pairs(func(dir, apart, together string) {
			saved[dir+" apart"], saved[dir+" together"] = elm.do(apart, dir, dir+" apart"), oak.do(together, dir, dir+" together")
		})
		elm.Crash()
		elm.Box.Start()
		w.AwaitComplete(3, 5*time.Minute)
		for _, s := range []saver{mill, elm} {
			there := s.inSight()
			for text, is := range saved {
				if is && !there[text] {
					t.Errorf("at %s in no folder: %s", s.Box.Name, text)
				}
			}
		}
		time.Sleep(10 * time.Second)
		for _, want := range []string{"/sub/f (kept at elm house", "“remove-folder_plain”"} {
			if !strings.Contains(diaryFor(t, oak.Box, "ada"), want) || strings.Contains(diaryFor(t, oak.Box, "bert"), want) {
				t.Errorf("%s is not told, or to others, too: %s", want, diaryFor(t, oak.Box, "ada"))
			}
		}
	})
}
