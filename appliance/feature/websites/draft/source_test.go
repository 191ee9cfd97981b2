package draft_test

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
)

// buildZip returns a ZIP of the named files, each of which contains its own base name. If change is
// not nil, it may alter the directory header of the last file.
func buildZip(t testing.TB, change func(*zip.FileHeader), names ...string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	var heads []*zip.FileHeader
	for _, name := range names {
		head := &zip.FileHeader{Name: name, Method: zip.Deflate}
		w, err := z.CreateHeader(head)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(w, name[strings.LastIndexAny(name, `/\`)+1:])
		heads = append(heads, head)
	}
	if _, err := z.Create("last/"); err == nil && change != nil { // adding this entry finishes the previous file
		change(heads[len(heads)-1])
	}
	z.Close()
	return b.Bytes()
}

func uploadSource(all siteFiles) draft.Source {
	names := slices.Sorted(maps.Keys(all))
	return draft.FromUpload(func() (d draft.UploadedFile, err error) {
		if len(names) == 0 {
			return d, io.EOF
		}
		d, names = draft.UploadedFile{Path: names[0], Body: strings.NewReader(all[names[0]])}, names[1:]
		return d, nil
	})
}

func TestSource_FindsSiteInCommonLayouts(t *testing.T) {
	want := siteFiles{"index.html": "index.html", "img/a.txt": "a.txt"}
	for how, names := range map[string][]string{
		"plain":     {"index.html", "img/a.txt"},
		"a Mac":     {"My Site/index.html", "My Site/.DS_Store", "My Site/Icon\r", "My Site/img/a.txt", "__MACOSX/My Site/._index.html"},
		"Windows":   {`a\b\index.html`, `a\b\img\a.txt`, `a\b\img\Thumbs.db`},
		"with dots": {"./index.html", "./img//a.txt", ".env", ".git/config"},
		"a project": {"p/index.html", "p/package.json", "p/node_modules/x/index.html", "p/dist/index.html", "p/dist/img/a.txt"},
		"Hugo":      {"hugo.toml", "data/secret.json", "public/index.html", "public/img/a.txt"},
	} {
		packed, dropped := buildZip(t, nil, names...), siteFiles{}
		for _, name := range names {
			dropped[name] = name[strings.LastIndexAny(name, `/\`)+1:]
		}
		for sourceKind, src := range map[string]draft.Source{"zip": draft.FromZip(bytes.NewReader(packed)), "dropped zip": uploadSource(siteFiles{"a.ZIP": string(packed)}), "dropped": uploadSource(dropped)} {
			t.Run(how+", "+sourceKind, func(t *testing.T) {
				m := editorForStore(t, spacetest.New(t), "ada")
				r := m.mustResult(m.PublishSource(m.ctx, src))
				m.assertFolder(site.PublicDir, want)
				if m.assertNoLeftovers(site.PublicDir); how == "with dots" && !slices.Equal(r.SkippedHidden, []string{".env", ".git"}) {
					t.Errorf("left out: %q", r.SkippedHidden)
				}
			})
		}
	}
	m := editorForStore(t, spacetest.New(t), "ada")
	m.mustResult(m.PublishSource(m.ctx, draft.FromZip(bytes.NewReader(buildZip(t, nil, "Gr\x81\xe1e.html", ".well-known/a")))))
	m.assertFolder(site.PublicDir, siteFiles{"Grüße.html": "Gr\x81\xe1e.html", "index.html": "Gr\x81\xe1e.html", ".well-known/a": "a"})
}

// badZips returns invalid ZIPs, each keyed by a part of the error message that it must cause.
func badZips(t testing.TB) map[string][]byte {
	good := buildZip(t, nil, "index.html", "b")
	withHeader := func(change func(*zip.FileHeader)) []byte { return buildZip(t, change, "index.html", "b") }
	wrongSize := bytes.Clone(good) // a file is longer than the ZIP's directory declares
	wrongSize[bytes.Index(wrongSize, []byte("PK\x01\x02"))+24] = 1
	many := make([]string, site.MaxFiles+1)
	for i := range many {
		many[i] = strings.Repeat("d/", i%3) + "f" + string(rune(0x4e00+i))
	}
	return map[string][]byte{
		"isn’t a ZIP":         []byte("<html>Please log in"),
		"or incomplete":       good[:len(good)-30],
		"is damaged":          withHeader(func(h *zip.FileHeader) { h.CRC32++ }),
		"ZIP file is damaged": wrongSize,
		"1 GB":                withHeader(func(h *zip.FileHeader) { h.UncompressedSize64 = 1 << 63 }),
		"password":            withHeader(func(h *zip.FileHeader) { h.Flags |= 1 }),
		"“b” uses an unsupported compression": withHeader(func(h *zip.FileHeader) { h.Method = 14 }),
		"“b” is a link, not a file":           withHeader(func(h *zip.FileHeader) { h.SetMode(fs.ModeSymlink) }),
		"“a/../../b” points":                  buildZip(t, nil, "index.html", `a\..\..\b`),
		"“/b” points":                         buildZip(t, nil, "index.html", "/b"),
		"“C:/b” points":                       buildZip(t, nil, "index.html", `C:\b`),
		"“A.txt” and “a.txt”":                 buildZip(t, nil, "a.txt", "A.txt"),
		"“img/” and “Img/”":                   buildZip(t, nil, "Img/a", "img/b"),
		"“a/” and “a”":                        buildZip(t, nil, "a", "a/b"),
		"“é” and “é”":                         buildZip(t, nil, "é", "e\u0301"),
		"isn’t a valid file name":             buildZip(t, nil, strings.Repeat("long", 70)),
		"No website files":                    buildZip(t, nil, ".DS_Store"),
		"5,000 files":                         buildZip(t, nil, many...),
	}
}

func TestFromZip_RejectsBadZipWithMessage(t *testing.T) {
	m := editorForStore(t, spacetest.New(t), "ada")
	m.mustResult(m.PublishSource(m.ctx, siteWithText("one").source()))
	for message, packed := range badZips(t) {
		if _, err := m.PublishSource(m.ctx, draft.FromZip(bytes.NewReader(packed))); err == nil || !strings.Contains(space.ExplainError(err).Problem, message) {
			t.Errorf("%v: %q; want %q", err, space.ExplainError(err).Problem, message)
		}
	}
	m.assertFolder(site.PublicDir, siteWithText("one"))
	m.assertNoLeftovers(site.PublicDir)
}

func TestPublishSource_PublishesNothingIfTheExportedDraftIsDamaged(t *testing.T) {
	m := editorForStore(t, spacetest.New(t), "ada")
	m.mustResult(m.PublishSource(m.ctx, siteWithText("one").source()))
	packed := buildZip(t, func(h *zip.FileHeader) { h.CRC32++ }, "public/index.html", "data/a/b.json", "next/c")
	if _, err := m.PublishSource(m.ctx, draft.FromZip(bytes.NewReader(packed))); err == nil {
		t.Error("the damaged ZIP file was accepted")
	}
	m.assertFolder(site.PublicDir, siteWithText("one"))
	m.assertFolder(site.DraftDir, nil)
}

func FuzzAnyZipIsPublishedOrRefusedInWords(f *testing.F) {
	f.Add(buildZip(f, nil, "a/index.html", `a\b.jpg`, "a/.git/x"))
	f.Add(buildZip(f, nil, "public/index.html", "data/a/b.json", "next/c"))
	f.Fuzz(func(t *testing.T, packed []byte) {
		m := editorForStore(t, spacetest.New(t), "ada")
		if _, err := m.PublishSource(m.ctx, draft.FromZip(bytes.NewReader(packed))); err != nil {
			if m.assertFolder(site.PublicDir, nil); space.ExplainError(err).Status == 500 {
				t.Error(err)
			}
		}
	})
}

func TestPublishSource_KeepsAndRestoresRecords(t *testing.T) {
	m := editorForStore(t, spacetest.New(t), "ada")
	m.putFile("/data/updates/a.json", "newer")
	r := m.mustResult(m.PublishSource(m.ctx, uploadSource(siteFiles{
		"eggs/start.html": "s", "eggs/pages/index.html": "p", "eggs/public/index.md": "one", "eggs/next/index.md": "two", "eggs/notes.txt": "n",
		"eggs/data/updates/a.json": "older", "eggs/data/updates/b.json": "b",
	})))
	if m.assertFolder(site.PublicDir, siteFiles{"index.md": "one"}); r.RestoredVisitorRecordCount != 2 {
		t.Errorf("%+v", r)
	}
	m.assertFolder(site.DraftDir, siteFiles{"index.md": "two"})
	m.mustResult(m.PublishSource(m.ctx, uploadSource(siteFiles{"poll.xdc": string(buildZip(t, nil, "index.html", "manifest.toml", "data/words.json"))})))
	m.assertFolder(site.PublicDir, siteFiles{"index.html": "index.html", "manifest.toml": "manifest.toml", "data/words.json": "words.json"})
	m.assertFolder(site.DataDir, siteFiles{"updates/a.json": "newer", "updates/b.json": "b"})
	m.assertNoLeftovers(site.DataDir, site.DraftDir, "/notes.txt", site.PublicDir)
}

func TestFromFolder_OmitsPrivateData(t *testing.T) {
	photo, err := os.ReadFile("../../../media/redact/testdata/still.jpg")
	if err != nil || !bytes.Contains(photo, []byte("SECRET")) {
		t.Fatal("the photo tells nothing: ", err)
	}
	personal, m := editorForStore(t, spacetest.New(t), "ada"), editorForStore(t, spacetest.New(t), "ada")
	for name, text := range (siteFiles{"index.md": "one", ".env": "SECRET", "a/.git/config": "SECRET", "hen.jpg": string(photo), "no ending": string(photo), "odd.heic": "SECRET"}) {
		personal.putFile("/eggs/"+name, text)
	}
	r := m.mustResult(m.PublishSource(m.ctx, draft.FromFolder(personal.fs, "/eggs")))
	got := m.readFolder(site.PublicDir)
	if len(got) != 3 || len(got["hen.jpg"]) != len(photo) || !slices.Equal(r.SkippedUnredactable, []string{"odd.heic"}) || len(r.SkippedHidden) != 2 {
		t.Errorf("%q, %+v", slices.Collect(maps.Keys(got)), r)
	}
	m.mustResult(m.ReplaceDraft(m.ctx, uploadSource(siteFiles{"index.md": "", "hen.jpg": string(photo)})))
	for name, text := range m.readFolder("/") {
		if strings.Contains(text, "SECRET") {
			t.Errorf("%s tells", name)
		}
	}
	m.must(m.DiscardDraft(m.ctx))

	personal.putFile("/eggs/index.md", "private")
	_, err = personal.fs.Move(m.ctx, "/eggs", "/hens", space.MoveOptions{})
	m.must(err)
	m.must(m.BeginDraft(m.ctx))
	m.putFile("/next/more.md", "edited")
	m.mustResult(m.Publish(m.ctx))
	m.assertFolder(site.PublicDir, got.with("more.md", "edited"))
	dir, err := m.mustState().SourceFolder.Locate(m.ctx, personal.fs)
	m.must(err)
	m.mustResult(m.PublishSource(m.ctx, draft.FromFolder(personal.fs, dir.Path)))
	m.assertFolder(site.PublicDir, got.with("index.md", "private"))
}
