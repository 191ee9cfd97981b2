package draft_test

import (
	"encoding/json"
	"io"
	"slices"
	"testing"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
)

// saveAtOnce saves a file right after the editor has opened, and reports whether that created a
// partial draft.
func (s preparedSite) saveAtOnce(name, text string) bool {
	etag := ""
	if published, err := s.fs.Stat(s.ctx, "/public/"+name); err == nil {
		etag = published.ETag()
	}
	_, saved := s.preparer.SaveInPartialDraft(s.ctx, s.Publisher, name, etag, []byte(text))
	return saved
}

func TestPartialDraft_SavesInFewRoundTripsAndIsCompleted(t *testing.T) {
	for name, roundTrips := range map[string]time.Duration{"new.md": 3, "0/0.md": 4} {
		withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
			began := time.Now()
			if !s.saveAtOnce(name, "edited") || time.Since(began) > roundTrips*100*time.Millisecond || s.store.writes.Load() > 15 {
				t.Fatalf("%s: the save took %v and %d writes, or failed", name, time.Since(began), s.store.writes.Load())
			}
			if state := s.mustState(); !state.DraftIsPartial || !state.DraftDiffers {
				t.Errorf("%s: right after the save: %+v", name, state)
			}
			time.Sleep(time.Minute)
			s.assertFolder(site.DraftDir, s.files.with(name, "edited"))
			s.assertNoLeftovers(site.DraftDir, site.PublicDir)
			s.putFile("/next/2/2.md", "")
			s.putFile("/public/1/1.md", "changed meanwhile")
			if r := s.mustResult(s.Publish(s.ctx)); !slices.Equal(r.MergedFiles, []string{"1/1.md"}) || len(r.OverwrittenFiles) > 0 {
				t.Errorf("%s: merged %q and overwrote %q", name, r.MergedFiles, r.OverwrittenFiles)
			}
			want := s.files.with(name, "edited").with("1/1.md", "changed meanwhile")
			delete(want, "2/2.md")
			s.assertFolder(site.PublicDir, want)
		})
	}
}

func TestPartialDraft_IsNotUsedWithoutNeedOrIfNamesCollide(t *testing.T) {
	for _, tc := range []struct {
		files  int
		typing time.Duration
		name   string
	}{{10, 0, "0/0.md"}, {70, time.Minute, "0/0.md"}, {70, 0, "0/0.MD"}, {70, 0, "1"}, {70, 0, "new/a.md"}} {
		withPreparedSite(t, tc.files, func(t *testing.T, s preparedSite) {
			if time.Sleep(tc.typing); s.saveAtOnce(tc.name, "edited") || s.mustState().HasDraft {
				t.Errorf("%+v: a draft was created", tc)
			}
		})
	}
}

// TestPartialDraft_SurvivesWhatHappensBeforeItIsComplete acts as another box while the first is
// still copying, at the start of the copy and around its end.
func TestPartialDraft_SurvivesWhatHappensBeforeItIsComplete(t *testing.T) {
	testtier.LongOnly(t)
	for name, act := range map[string]func(s preparedSite, edited siteFiles) (want siteFiles){
		"completed": func(s preparedSite, edited siteFiles) siteFiles {
			s.must((*draft.Preparer)(nil).CompleteDraft(s.ctx, s.Publisher))
			return edited
		},
		"discarded": func(s preparedSite, _ siteFiles) siteFiles {
			_, err := s.fs.Remove(s.ctx, site.DraftDir, space.WriteOptions{})
			s.must(err)
			return s.files
		},
		"edited": func(s preparedSite, edited siteFiles) siteFiles {
			s.putFile("/next/1/new.md", "new")
			return edited.with("1/new.md", "new")
		},
		"published files changed": func(s preparedSite, edited siteFiles) siteFiles {
			s.putFile("/public/1/1.md", "changed")
			return edited.with("1/1.md", "changed")
		},
		"published": func(s preparedSite, edited siteFiles) siteFiles {
			s.mustResult(s.Publish(s.ctx))
			return edited
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, delay := range []time.Duration{0, 400 * time.Millisecond, 500 * time.Millisecond} {
				withPreparedSite(t, 65, func(t *testing.T, s preparedSite) {
					if !s.saveAtOnce("0/0.md", "edited") {
						t.Fatal("no partial draft")
					}
					time.Sleep(delay)
					want := act(s, s.files.with("0/0.md", "edited"))
					time.Sleep(time.Minute)
					s.mustResult(s.Publish(s.ctx))
					s.assertFolder(site.PublicDir, want)
				})
			}
		})
	}
}

// TestPartialDraft_IsPublishedWholeByEarlierReleases removes the marker, which earlier releases
// ignore, so that publishing runs only the merge that they have too.
func TestPartialDraft_IsPublishedWholeByEarlierReleases(t *testing.T) {
	withPreparedSite(t, 70, func(t *testing.T, s preparedSite) {
		s.saveAtOnce("0/0.md", "edited")
		s.stopPreparer()
		s.ctx = site.WithStagingAccess(s.ctx)
		next, err := s.fs.Stat(s.ctx, site.DraftDir)
		s.must(err)
		basePath := site.StagingPathPrefix + next.NodeID.String() + ".json"
		file, err := s.fs.Open(s.ctx, basePath)
		s.must(err)
		defer file.Close()
		text, err := io.ReadAll(file)
		s.must(err)
		var base map[string][2]string
		s.must(json.Unmarshal(text, &base))
		delete(base, "")
		text, err = json.Marshal(base)
		s.must(err)
		s.putFile(basePath, string(text))
		if r := s.mustResult(s.Publish(s.ctx)); len(r.MergedFiles) != 69 {
			t.Errorf("merged %d files, want all but the saved one", len(r.MergedFiles))
		}
		s.assertFolder(site.PublicDir, s.files.with("0/0.md", "edited"))
	})
}
