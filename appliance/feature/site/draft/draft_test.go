package draft_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// pages are the texts of files by their names.
type pages map[string]string

func (p pages) source() draft.Source {
	all := fstest.MapFS{}
	for name, text := range p {
		all[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return draft.Files(all)
}

func edition(text string) pages {
	return pages{"index.md": text, "news/a.md": text, "news/old/b.md": text}
}

func (p pages) with(name, text string) pages {
	p = maps.Clone(p)
	if p[name] = text; text == "" {
		delete(p, name)
	}
	return p
}

// maker is somebody at a site.
type maker struct {
	draft.Draft
	t   testing.TB
	ctx context.Context
	fs  *space.FS
}

func makerAt(t testing.TB, fs *space.FS) maker { return maker{draft.Of(fs), t, t.Context(), fs} }

func makerOf(t testing.TB, store space.Store, who ident.AccountID) maker {
	return makerAt(t, space.New(space.Config{Store: site.Files(store), Account: who}))
}

func (m maker) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m maker) did(r draft.Result, err error) draft.Result {
	m.t.Helper()
	m.must(err)
	return r
}

func (m maker) state() draft.State {
	m.t.Helper()
	s, err := m.State(m.ctx)
	m.must(err)
	return s
}

// put writes a file and the folders above it; an empty text removes it.
func (m maker) put(p, text string) {
	m.t.Helper()
	dir, _ := space.Split(p)
	_, err := m.fs.ArriveFolder(m.ctx, dir)
	if m.must(err); text == "" {
		_, err = m.fs.Remove(m.ctx, p, space.WriteOptions{})
	} else {
		_, err = m.fs.Put(m.ctx, p, strings.NewReader(text), space.PutOptions{})
	}
	m.must(err)
}

func (m maker) read(dir string) pages {
	m.t.Helper()
	all := pages{}
	for info, err := range m.fs.Find(m.ctx, dir, catalog.Query{}) {
		if errors.Is(err, space.ErrNotFound) {
			return nil
		}
		m.must(err)
		f, err := m.fs.Open(m.ctx, info.Path)
		m.must(err)
		b, err := io.ReadAll(f)
		m.must(errors.Join(err, f.Close()))
		all[strings.TrimPrefix(info.Path, dir+"/")] = string(b)
	}
	return all
}

// has wants a folder to be one of some.
func (m maker) has(dir string, wants ...pages) {
	m.t.Helper()
	if got := m.read(dir); !slices.ContainsFunc(wants, func(p pages) bool { return maps.Equal(p, got) }) {
		m.t.Fatalf("%s has %q; want one of %q", dir, got, wants)
	}
}

// tidy wants people to see only some folders at the top, and nothing among the removed.
func (m maker) tidy(top ...string) {
	m.t.Helper()
	list, err := m.fs.List(m.ctx, "/")
	m.must(err)
	gone, _, err := m.fs.Removed(m.ctx, "", 10)
	m.must(err)
	if !slices.EqualFunc(list, top, func(i space.Info, p string) bool { return i.Path == p }) || len(gone) > 0 {
		m.t.Errorf("at the top: %v\nremoved: %v", list, gone)
	}
}

func TestPublishAndUndoAgainAndAgain(t *testing.T) {
	m := makerOf(t, spacetest.New(t), "ada")
	if _, err := m.Undo(m.ctx, ""); !strings.Contains(space.Explain(err).What, "No earlier version") {
		t.Errorf("nothing to undo: %v", err)
	}
	one, two := edition("one"), edition("one").with("index.md", "two")
	m.did(m.Replace(m.ctx, one.source()))
	m.must(m.Begin(m.ctx))
	if s := m.state(); !s.Drafted || s.Differs || s.By != "ada" || s.Files != 3 || !s.Front {
		t.Errorf("a fresh draft: %+v", s)
	}
	m.put("/next/index.md", "two")
	m.must(m.Begin(m.ctx))
	if m.has(site.Public, one); !m.state().Differs {
		t.Error("the draft does not differ")
	}
	if m.did(m.Publish(m.ctx)).Same || !m.did(m.Publish(m.ctx)).Same || !m.did(m.Replace(m.ctx, two.source())).Same {
		t.Error("what came twice was not done once")
	}
	first := m.state().Mark
	for i := range 6 {
		s := m.state()
		if !s.CanUndo || s.Drafted || s.Undone != (i > 0) {
			t.Fatalf("%d: %+v", i, s)
		}
		m.did(m.Undo(m.ctx, s.Mark))
		m.did(m.Undo(m.ctx, s.Mark))
		m.has(site.Public, []pages{one, two}[i%2])
	}
	if _, err := m.Undo(m.ctx, first); !errors.Is(err, space.ErrPrecondition) {
		t.Errorf("an old form: %v", err)
	}
	m.tidy(site.Public)
	m.put(site.Public, "")
	if gone, _, _ := m.fs.Removed(m.ctx, "", 10); len(gone) != 1 {
		t.Errorf("a folder that a person removed is to come back; the removed: %v", gone)
	}
}

func TestWhatWasPutIntoPublicMeanwhileStays(t *testing.T) {
	m := makerOf(t, spacetest.New(t), "ada")
	m.did(m.Replace(m.ctx, pages{"both": "0", "theirs": "0", "mine": "0", "they removed": "0", "I removed": "0", "alike": "0"}.source()))
	m.must(m.Begin(m.ctx))
	for p, text := range (pages{
		"/public/both": "1", "/public/theirs": "1", "/public/they removed": "", "/public/new/deep/a": "1", "/public/alike": "1", "/public/Case": "1",
		"/next/both": "2", "/next/mine": "2", "/next/I removed": "", "/next/alike": "1", "/next/case": "2",
	}) {
		m.put(p, text)
	}
	before := m.read(site.Public)
	r := m.did(m.Publish(m.ctx))
	m.has(site.Public, pages{"both": "2", "theirs": "1", "mine": "2", "new/deep/a": "1", "alike": "1", "case": "2"})
	if diff := cmp.Diff([][]string{{"new/deep/a", "theirs", "they removed"}, {"both", "Case"}}, [][]string{r.Carried, r.Replaced}); diff != "" {
		t.Error(diff)
	}
	m.did(m.Undo(m.ctx, ""))
	m.has(site.Public, before)

	m.did(m.Lay(m.ctx, edition("laid").source()))
	m.put("/public/late", "1")
	m.did(m.Publish(m.ctx))
	m.has(site.Public, edition("laid").with("late", "1"))
}

// hooked calls a function before each write, with its number. An error is the write's.
type hooked struct {
	space.Store
	n      atomic.Int32
	before func(n int) error
}

func (h *hooked) Write(ctx context.Context, by ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	if err := h.before(int(h.n.Add(1))); err != nil {
		return catalog.Outcome{}, 0, err
	}
	return h.Store.Write(ctx, by, op, insist)
}

// atEveryWrite has each step taken at a site that showed "old", shows "now" and has the draft "draft", with something in the
// way of its first write, then of its second, and so on. Want is what the step publishes.
func atEveryWrite(t *testing.T, way func(other maker, step func(maker) error, n, at int) error, then func(other maker, step func(maker) error, err error, want pages)) {
	why := func(_ draft.Result, err error) error { return err }
	for name, one := range map[string]struct {
		do   func(m maker, mark string) error
		want string
	}{
		"replace": {func(m maker, _ string) error { return why(m.Replace(m.ctx, edition("new").source())) }, "new"},
		"publish": {func(m maker, _ string) error { return why(m.Publish(m.ctx)) }, "draft"},
		"undo":    {func(m maker, mark string) error { return why(m.Undo(m.ctx, mark)) }, "old"},
		"lay":     {func(m maker, _ string) error { return why(m.Lay(m.ctx, edition("new").source())) }, "now"},
		"begin":   {func(m maker, _ string) error { return m.Begin(m.ctx) }, "now"},
	} {
		for at, more := 1, true; more; at++ {
			t.Run(fmt.Sprint(name, at), func(t *testing.T) {
				store := spacetest.New(t)
				other := makerOf(t, store, "bert")
				other.did(other.Replace(other.ctx, edition("old").source()))
				other.did(other.Replace(other.ctx, edition("now").source()))
				if name != "begin" {
					other.did(other.Lay(other.ctx, edition("draft").source()))
				}
				mark := other.state().Mark
				step := func(m maker) error { return one.do(m, mark) }
				h := &hooked{Store: store, before: func(n int) error { return way(other, step, n, at) }}
				err := step(makerOf(t, h, "ada"))
				if more = int(h.n.Load()) >= at; more {
					then(other, step, err, edition(one.want))
				}
			})
		}
	}
}

func TestAStepThatBreaksOffLeavesAWholeSite(t *testing.T) {
	atEveryWrite(t, func(_ maker, _ func(maker) error, n, at int) error {
		if n >= at {
			return space.ErrUnreachable
		}
		return nil
	}, func(m maker, step func(maker) error, _ error, want pages) {
		m.has(site.Public, edition("now"), want)
		m.has(site.Next, nil, edition("draft"), edition("new"), edition("now"))
		if s := m.state(); !s.CanUndo || len(s.Aside) > 0 {
			m.t.Errorf("%+v", s)
		}
		m.must(step(m))
		m.has(site.Public, want)
	})
}

func TestAFormThatComesTwiceAtOnceIsDoneOnce(t *testing.T) {
	atEveryWrite(t, func(other maker, step func(maker) error, n, at int) error {
		if n == at {
			return step(other)
		}
		return nil
	}, func(m maker, _ func(maker) error, err error, want pages) {
		m.must(err)
		m.has(site.Public, want)
		if s := m.state(); len(s.Aside) > 0 {
			m.t.Errorf("%+v", s)
		}
		if want["index.md"] != "now" {
			m.did(m.Undo(m.ctx, ""))
			m.has(site.Public, edition("now"))
		}
	})
}

func TestOfTwoMakersBothSitesAreKept(t *testing.T) {
	atEveryWrite(t, func(other maker, _ func(maker) error, n, at int) (err error) {
		if n == at {
			_, err = other.Replace(other.ctx, edition("bert").source())
		}
		return err
	}, func(m maker, _ func(maker) error, err error, want pages) {
		if s := m.state(); len(s.Aside) > 0 {
			m.t.Errorf("%+v", s)
		}
		if want["index.md"] == "now" || want["index.md"] == "old" && errors.Is(err, space.ErrPrecondition) {
			m.has(site.Public, edition("bert"))
			return
		}
		m.must(err)
		m.has(site.Public, want)
		m.did(m.Undo(m.ctx, ""))
		m.has(site.Public, edition("bert"))
	})
}

func TestAFileOfTheLastMomentStays(t *testing.T) {
	atEveryWrite(t, func(other maker, _ func(maker) error, n, at int) (err error) {
		if n == at {
			_, err = other.fs.Put(other.ctx, "/public/news/late", strings.NewReader("1"), space.PutOptions{})
		}
		return err
	}, func(m maker, _ func(maker) error, err error, want pages) {
		if m.must(err); want["index.md"] == "draft" {
			m.has(site.Public, want.with("news/late", "1"))
			m.tidy(site.Public)
			m.did(m.Undo(m.ctx, ""))
			m.has(site.Public, edition("now").with("news/late", "1"))
		}
	})
}

func TestDiscardingTakesNoSiteThatIsPublishedInThatMoment(t *testing.T) {
	store := spacetest.New(t)
	bert := makerOf(t, store, "bert")
	bert.did(bert.Lay(bert.ctx, edition("draft").source()))
	ada := makerOf(t, &hooked{Store: store, before: func(int) error { _, err := bert.Publish(bert.ctx); return err }}, "ada")
	if err := ada.Discard(ada.ctx); !errors.Is(err, space.ErrPrecondition) {
		t.Errorf("%v; want word of it", err)
	}
	bert.has(site.Public, edition("draft"))

	bert.did(bert.Lay(bert.ctx, edition("second").source()))
	bert.must(bert.Discard(bert.ctx))
	gone, _, err := bert.fs.Removed(bert.ctx, "", 1)
	bert.must(err)
	_, err = bert.fs.Undo(bert.ctx, gone[0].Node, space.WriteOptions{})
	bert.must(err)
	bert.must(bert.Resume(bert.ctx, bert.state().Aside[0].Name))
	bert.has(site.Next, edition("second"))
}

func TestWhatAFireLeftIsSwept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := spacetest.New(t)
		m := makerOf(t, store, "ada")
		m.did(m.Replace(m.ctx, edition("one").source()))
		m.must(m.Begin(m.ctx))
		m.put(site.Work+"left/half", "x")
		time.Sleep(13 * time.Hour)
		m.did(m.Replace(m.ctx, edition("one").with("more", "1").source()))
		if top, _ := m.fs.List(site.Working(m.ctx), "/"); len(top) != 3 || top[0].Dir {
			t.Errorf("%v; want the draft, its base and the site", top)
		}
		m.tidy(site.Next, site.Public)
	})
}
