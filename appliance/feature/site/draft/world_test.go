package draft_test

import (
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/raftnode/fsm/circlestate"
)

var manyFiles = flag.Int("files", 50, "how many files the site has of which a draft is begun")

// Three houses, 50 ms from each other and back.
func TestAtThreeHouses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Net: p2ptest.Config{Latency: 25 * time.Millisecond}, Pages: true})
		cable := w.Net.Spot()
		oak, mill, elm := w.Box("oak", "Oak Street", w.Net.Spot()), w.Box("mill", "Mill Lane", cable), w.Box("elm", "Elm Road", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		mill.Join(oak, "bert")
		elm.Join(oak, "cleo")
		w.Until("the level has risen", 10*time.Minute, func() bool { return oak.Node().Level() >= sharedspace.Level })
		id := func(login string) ident.AccountID { acc, _ := oak.Circle().Account(login); return acc.ID }
		at := func(b *appliancetest.Box, login string) (m maker) {
			w.Until(login+" is a maker", time.Minute, func() bool {
				fs, err := b.Sites().View(id(login), "eggs")
				m = makerAt(t, fs)
				return err == nil
			})
			return m
		}
		within := func(what string, most time.Duration, do func()) {
			began := time.Now()
			do()
			if t.Logf("%s: %v", what, time.Since(began)); time.Since(began) > most {
				t.Errorf("%s took more than %v", what, most)
			}
		}
		var ada maker
		within("a new site with a starter", 3*time.Second, func() {
			_, err := oak.Sites().Make(t.Context(), id("ada"), site.Wish{Title: "eggs"})
			ada = at(oak, "ada")
			ada.must(err)
			ada.tidy(site.Public)
			ada.did(ada.Replace(ada.ctx, edition("one").source()))
		})
		ada.must(oak.Sites().Allow(ada.ctx, id("ada"), "eggs", circlestate.Member{Account: id("bert"), May: circlestate.Care}))
		w.AwaitComplete(3, 5*time.Minute)
		bert := at(mill, "bert")
		within("a starter at another house", time.Second, func() { bert.did(bert.Replace(bert.ctx, edition("two").source())) })

		var both sync.WaitGroup
		for text, m := range map[string]maker{"ada": ada, "bert": bert} {
			both.Go(func() {
				if _, err := m.Replace(m.ctx, edition(text).source()); err != nil {
					t.Error(err)
				}
			})
		}
		both.Wait()
		time.Sleep(time.Second)
		last := ada.read(site.Public)["index.md"]
		bert.has(site.Public, edition(last))
		within("undo", time.Second, func() { bert.did(bert.Undo(bert.ctx, bert.state().Mark)) })
		bert.has(site.Public, edition(map[string]string{"ada": "bert", "bert": "ada"}[last]))
		bert.tidy(site.Public)

		large := pages{}
		for i := range *manyFiles {
			large[fmt.Sprintf("%d/%d.md", i%10, i)] = fmt.Sprint(i)
		}
		patience := time.Second + time.Duration(*manyFiles)*4*time.Millisecond
		within("publishing many files", patience, func() { bert.did(bert.Replace(bert.ctx, large.source())) })
		within("a draft of them", patience, func() { bert.must(bert.Begin(bert.ctx)) })

		cable.Cut(true)
		w.Until("the house knows that it is alone", time.Minute, mill.Node().Apart)
		bert.put("/next/index.md", "alone")
		if _, err := bert.Publish(bert.ctx); !strings.Contains(space.Explain(err).What, "needs the other houses") {
			t.Errorf("publishing alone: %v", err)
		}
		ada.put("/public/hours.md", "meanwhile")
		cable.Cut(false)
		w.AwaitComplete(3, 5*time.Minute)
		within("publishing the draft", time.Second, func() { bert.did(bert.Publish(bert.ctx)) })
		time.Sleep(time.Second)
		ada.has(site.Public, large.with("index.md", "alone").with("hours.md", "meanwhile"))

		_, err := oak.Albums().Make(ada.ctx, id("ada"), album.Wish{Title: "Eggs"})
		ada.must(err)
		inFileManagers(t, oak)

		ada.must(oak.Sites().Allow(ada.ctx, id("ada"), "eggs", circlestate.Member{Account: id("bert")}))
		time.Sleep(time.Second)
		if _, err := bert.Undo(bert.ctx, ""); !errors.Is(err, space.ErrNotFound) {
			t.Errorf("who is no maker any more: %v", err)
		}
	})
}

func inFileManagers(t *testing.T, b *appliancetest.Box) {
	for _, ask := range []struct {
		login, method, path string
		status              int
		has, lacks          string
	}{
		{"ada", "PROPFIND", "/dav/", http.StatusMultiStatus, "/dav/eggs/", "(site)"},
		{"ada", "PROPFIND", "/dav/Eggs%20(album)/", http.StatusMultiStatus, "", "public"},
		{"ada", "PROPFIND", "/dav/eggs/", http.StatusMultiStatus, "/dav/eggs/public/", ".work"},
		{"ada", "DELETE", "/dav/eggs/", http.StatusForbidden, "whole site", "album"},
		{"ada", "PROPFIND", "/remote.php/dav/files/ada/", http.StatusMultiStatus, "Eggs", "eggs"},
		{"cleo", "PROPFIND", "/dav/", http.StatusMultiStatus, "/dav/cleo/", "eggs"},
		{"cleo", "GET", "/dav/eggs/public/index.md", http.StatusNotFound, "", "alone"},
	} {
		login := "Basic " + base64.StdEncoding.EncodeToString([]byte(ask.login+":"+appliancetest.Password(ask.login)))
		got := b.Browser().Do(ask.method, ask.path, nil, "Authorization", login, "Depth", map[string]string{"PROPFIND": "1", "DELETE": "infinity"}[ask.method])
		if got.Status != ask.status || !strings.Contains(got.Body, ask.has) || strings.Contains(got.Body, ask.lacks) {
			t.Errorf("%+v: %d\n%s", ask, got.Status, got.Body)
		}
	}
}
