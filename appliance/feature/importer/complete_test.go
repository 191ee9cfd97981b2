package importer

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/importer/importertest"
	"redhen/appliance/feature/importer/sidecar"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/search"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

const part, year = "takeout-20260304T120000Z-", "Takeout/Google Photos/Photos from 2014/"

func says(t *testing.T, got string, all ...string) {
	t.Helper()
	for _, want := range all {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not said in:\n%s", want, got)
		}
	}
}

func TestAMissingPartIsNamedAndLaterGivesWhatItKnows(t *testing.T) {
	h, w := newHome(t), i18n.English()
	zips := map[string][]byte{part + "002.zip": importertest.Zip(map[string][]byte{
		year + "a.jpg": photo(1, time.Time{}), year + "set.jpg": photo(2, time.Time{}), year + "own.jpg": photo(3, july(3)),
	})}
	first := h.bring(h.config(zips))
	for _, got := range []string{strings.Join(first.Before(w), " "), h.all()[report].Bytes} {
		says(t, got, "Part 001 of the export is missing.", "3 lack the note", "2 do not say when")
	}
	says(t, first.Erasing(w, true), "Erase nothing")
	const a, set, own = "/Photos/2026/03/a.jpg", "/Photos/2026/03/set.jpg", "/Photos/2014/07/own.jpg"
	_, err := h.fs.SetProps(t.Context(), set, map[string][]byte{photometa.Prop: photometa.Format(july(20))}, space.WriteOptions{})
	h.must(err)

	zips[part+"001.zip"] = importertest.Zip(map[string][]byte{
		year + "a.jpg.json": importertest.Note("a.jpg", july(1), "favorited", true), year + "set.jpg.json": importertest.Note("set.jpg", july(2)),
		year + "own.jpg.json": importertest.Note("own.jpg", july(13)), year + "new.jpg": photo(4, july(4)), year + "new.jpg.json": importertest.Note("new.jpg", july(4)),
		"Takeout/Google Photos/Sea/a.jpg": photo(1, time.Time{}), "Takeout/Google Photos/Sea/a.jpg.json": importertest.Note("a.jpg", july(1)),
		"Takeout/Google Photos/Sea/metadata.json": []byte(`{"title":"Sea"}`),
	})
	second := h.bring(h.config(zips))
	if second.Partial() || second.Here != 3 || second.Gained != 1 || second.Work() {
		t.Errorf("%+v", second.Tally)
	}
	_, err = h.Undo(t.Context(), second.ID, nil)
	h.must(err)
	h.has(own, a, set)
	all := h.all()
	for at, want := range map[string][]byte{a: photometa.Format(july(1)), set: photometa.Format(july(20)), own: nil} {
		if got := all[at].Info.Props[photometa.Prop]; string(got) != string(want) {
			t.Errorf("%s has the date %q, want %q", at, got, want)
		}
	}
	if i := all[a].Info; !search.Favourite(i) || string(i.Props[AlbumsProp]) != `["Sea"]` {
		t.Errorf("it has %q", i.Props)
	}
	_, err = h.fs.SetProps(t.Context(), a, map[string][]byte{favouriteProp: nil}, space.WriteOptions{})
	h.must(err)
	if h.bring(h.config(zips)); search.Favourite(h.all()[a].Info) {
		t.Error("a star that was taken away came back")
	}
}

func TestAMissingLastPartShowsByItsNotes(t *testing.T) {
	zips, _ := importertest.Takeout(9, 100)
	delete(zips, part+"003.zip")
	h := newHome(t)
	if p := h.bring(h.config(zips)); p.Missing != 0 || p.NoNote != 3 || p.NoPhoto != 3 {
		t.Errorf("%+v", p.Tally)
	}
	says(t, h.all()[report].Bytes, "may be missing")
}

func TestGapsInTheNumbersOfParts(t *testing.T) {
	for want, files := range map[string][]string{
		"001, 003": {part + "002.zip", "b/" + part + "004 (1).zip"},
		"1, 3":     {"iCloud Photos Part 2 of 3.zip"},
		"":         {part + "001.zip", "VID_1-002.mp4", part + "003.zip", part + "3-001.zip", "Rome-007.zip"},
	} {
		var n numbering
		for _, f := range files {
			n.see(f)
		}
		if _, got := n.gaps(); got != want {
			t.Errorf("%q: %q, want %q", files, got, want)
		}
	}
}

func TestCaptionsAreKeptAndGooglesOwnFilesAreNoLoss(t *testing.T) {
	h := newHome(t)
	p := h.bring(h.config(map[string][]byte{part + "001.zip": importertest.Zip(map[string][]byte{
		year + "a.jpg": photo(1, july(1)), year + "a.jpg.json": importertest.Note("a.jpg", july(1), "description", "x"+strings.Repeat("ü", sidecar.MaxCaption)),
		year + "metadata.json": []byte(`{"title":"Photos from 2014"}`), "Takeout/Google Photos/print-subscriptions.json": []byte(`[]`),
		"Takeout/Google Photos/user-generated-memory-titles.json": []byte(`{"title":[]}`), "Takeout/archive_browser.html": []byte("<html>"),
		"Takeout/Drive/metadata.json": []byte(`{"mine":1}`),
	})}))
	if props := h.all()["/Photos/2014/07/a.jpg"].Info.Props; string(props[CaptionProp]) != "x"+strings.Repeat("ü", sidecar.MaxCaption/2-1) || props[AlbumsProp] != nil {
		t.Errorf("it has %q", props)
	}
	if p.Left != 1 || !strings.Contains(p.LeftNames[0].Path, "Drive") || p.Partial() {
		t.Errorf("left: %v; %+v", p.LeftNames, p.Tally)
	}
	says(t, h.all()[report].Bytes, "A caption stands below its photo")
}
