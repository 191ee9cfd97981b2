package render

import (
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/sitecheck"
)

// publish replaces the site with files that contain their own names.
func (e *testEnv) publish(names ...string) draft.Publisher {
	files, publisher := fstest.MapFS{}, draft.NewPublisher(e.editorFS)
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	e.must(publisher.PublishSource(e.Context(), draft.FromFS(files)))
	return publisher
}

func (e *testEnv) assertReport(want sitecheck.Report) {
	e.Helper()
	got, err := e.renderer.Check(e.Context(), e.visit.Site)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		e.Errorf("Check: %v\n%s", err, diff)
	}
}

func TestRenderer_ServesUploadedUnderscoreNames(t *testing.T) {
	w := newTestEnv(t, nil)
	publisher := w.publish("index.md", "img/_DSC0001.JPG", "_expo/a.js", "_Drafts/a.md")
	w.must(nil, publisher.BeginDraft(t.Context()))
	w.putFiles("/next", fileContents{"index.md": "# Edited"})
	w.must(publisher.Publish(t.Context()))
	w.get("img/_DSC0001.JPG").WantStatus(200)
	w.get("_expo/a.js").WantStatus(200)
	w.get("_drafts/a").WantStatus(404)
	w.assertReport(sitecheck.Report{sitecheck.PrivateFiles: {"_Drafts/a.md"}, sitecheck.UnlinkedFiles: {"_expo/a.js", "img/_DSC0001.JPG"}})
}

func TestRenderer_KeepsUnlinkedFilesPrivate(t *testing.T) {
	w := newTestEnv(t, nil)
	publisher, files := draft.NewPublisher(w.editorFS), fstest.MapFS{"index.md": {Data: []byte("![](_a.jpg)")}, "_a.jpg": {}, "_data/members.csv": {}}
	publish := func(policy draft.UnlinkedPolicy, wantQuestion bool, wantStatus int) {
		t.Helper()
		src := draft.FromFS(files)
		src.Unlinked = policy
		_, err := publisher.PublishSource(t.Context(), src)
		if _, isQuestion := errors.AsType[*draft.UnlinkedError](err); isQuestion != wantQuestion || !isQuestion && err != nil {
			t.Fatalf("policy %q: %v", policy, err)
		}
		w.get("_data/members.csv").WantStatus(wantStatus)
	}
	publish(draft.UnlinkedAsk, true, 404)
	publish(draft.UnlinkedPrivate, false, 404)
	publish(draft.UnlinkedAsk, false, 404)
	publish("", false, 404)
	publish(draft.UnlinkedPublic, false, 200)
	publish(draft.UnlinkedAsk, false, 200)

	w.must(nil, publisher.BeginDraft(t.Context()))
	w.putFiles("/next", fileContents{"more.md": "# More"})
	state, err := publisher.State(t.Context())
	if w.must(nil, err); publisher.KeepUnlinkedPrivate(t.Context(), "another version") == nil {
		t.Error("a stale form moves files")
	}
	w.must(nil, publisher.KeepUnlinkedPrivate(t.Context(), state.VersionToken))
	w.get("_data/members.csv").WantStatus(404)
	w.must(publisher.Publish(t.Context()))
	w.get("_a.jpg").WantStatus(200)
	w.assertReport(sitecheck.Report{sitecheck.PrivateFiles: {"_private/unlinked/_data/members.csv"}})
}

func TestRenderer_HidesJekyllSources(t *testing.T) {
	w := newTestEnv(t, nil)
	w.publish("index.md", "_config.yml", "_data/members.csv")
	w.get("_config.yml").WantStatus(404)
	w.get("_data/members.csv").WantStatus(404)
	w.assertReport(sitecheck.Report{sitecheck.PrivateFiles: {"_config.yml"}, sitecheck.UnderscoreFiles: {"_data"}})
}

func TestRenderer_OlderSiteHidesUnderscoreNamesUntilEditorAgrees(t *testing.T) {
	w := newTestEnv(t, fileContents{"index.md": "# Old", "_notes.txt": "old"})
	w.get("_notes.txt").WantStatus(404)
	publisher := w.publish("index.md", "_notes.txt")
	if publisher.PublishUnderscoreFiles(t.Context(), "another version") == nil {
		t.Error("a stale form publishes the hidden files")
	}
	w.get("_notes.txt").WantStatus(404)
	w.assertReport(sitecheck.Report{sitecheck.UnderscoreFiles: {"_notes.txt"}})
	state, err := publisher.State(t.Context())
	w.must(nil, err)
	w.must(nil, publisher.PublishUnderscoreFiles(t.Context(), state.VersionToken))
	w.get("_notes.txt").WantStatus(200)
	w.assertReport(sitecheck.Report{sitecheck.UnlinkedFiles: {"_notes.txt"}})
	w.must(publisher.UndoPublish(t.Context(), ""))
	w.get("_notes.txt").WantStatus(404)
}

func TestRenderer_ShowsDraftPagesOnlyInPreview(t *testing.T) {
	const marked = "\ufeff---\r\ndraft: true\r\n---\r\n# Secret"
	w := newTestEnv(t, fileContents{
		"index.md": "# Home", "news/2026-01-01-a.md": "# Open", "news/2026-01-02-b.md": marked, "404.md": marked, "c.html": marked,
		"trip/index.md": marked, "trip/a.jpg": "Secret", "trip/images/b.jpg": "Secret", "long.md": "---\nx: " + strings.Repeat("x", 9000) + "\npublished: false\n---\n# Secret",
	})
	hidden, lists := []string{"news/2026-01-02-b", "c", "trip/", "trip/a.jpg", "trip/images/b.jpg", "long"}, []string{"", "news/", "feed.xml"}
	w.visit.IsDraft = true // the preview comes first, so that it fills the cache
	for _, address := range append(hidden, lists...) {
		w.get(address).WantStatus(200).WantInOrder("Secret")
	}
	w.get("long").WantInOrder("marked as a draft")
	w.visit.IsDraft = false
	for _, address := range append(hidden, "LONG.md", "long/", "trip", "trip/index.md", "c.html") {
		w.get(address).WantStatus(404).WantNo("Secret")
		w.get(address, "Accept", "*/*").WantStatus(404).WantNo("Secret")
	}
	for _, address := range lists {
		w.get(address).WantStatus(200).WantInOrder("Open").WantNo("Secret", "trip")
	}
	w.assertReport(sitecheck.Report{sitecheck.DraftPages: {"404.md", "c.html", "long.md", "news/2026-01-02-b.md", "trip/index.md"}})
}
