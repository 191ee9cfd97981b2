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

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
)

// zipOf packs files, each with its last name as its text. Change may alter what the list says of one.
func zipOf(t testing.TB, change func(*zip.FileHeader), names ...string) []byte {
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
	if _, err := z.Create("last/"); err == nil && change != nil { // which ends the file before it
		change(heads[len(heads)-1])
	}
	z.Close()
	return b.Bytes()
}

func dropOf(all pages) draft.Source {
	names := slices.Sorted(maps.Keys(all))
	return draft.Drop(func() (d draft.Dropped, err error) {
		if len(names) == 0 {
			return d, io.EOF
		}
		d, names = draft.Dropped{Path: names[0], Body: strings.NewReader(all[names[0]])}, names[1:]
		return d, nil
	})
}

func TestPackedAsPeopleDoItIsTheSameSite(t *testing.T) {
	want := pages{"index.html": "index.html", "img/a.txt": "a.txt"}
	for how, names := range map[string][]string{
		"plain":     {"index.html", "img/a.txt"},
		"a Mac":     {"My Site/index.html", "My Site/.DS_Store", "My Site/Icon\r", "My Site/img/a.txt", "__MACOSX/My Site/._index.html"},
		"Windows":   {`a\b\index.html`, `a\b\img\a.txt`, `a\b\img\Thumbs.db`},
		"with dots": {"./index.html", "./img//a.txt", ".env", ".git/config"},
		"a project": {"p/index.html", "p/package.json", "p/node_modules/x/index.html", "p/dist/index.html", "p/dist/img/a.txt"},
		"Hugo":      {"hugo.toml", "data/secret.json", "public/index.html", "public/img/a.txt"},
	} {
		packed, dropped := zipOf(t, nil, names...), pages{}
		for _, name := range names {
			dropped[name] = name[strings.LastIndexAny(name, `/\`)+1:]
		}
		for way, src := range map[string]draft.Source{"zip": draft.Zip(bytes.NewReader(packed)), "dropped zip": dropOf(pages{"a.ZIP": string(packed)}), "dropped": dropOf(dropped)} {
			t.Run(how+", "+way, func(t *testing.T) {
				m := makerOf(t, spacetest.New(t), "ada")
				r := m.did(m.Replace(m.ctx, src))
				m.has(site.Public, want)
				if m.tidy(site.Public); how == "with dots" && !slices.Equal(r.LeftOut, []string{".env", ".git"}) {
					t.Errorf("left out: %q", r.LeftOut)
				}
			})
		}
	}
	m := makerOf(t, spacetest.New(t), "ada")
	m.did(m.Replace(m.ctx, draft.Zip(bytes.NewReader(zipOf(t, nil, "Gr\x81\xe1e.html", ".well-known/a")))))
	m.has(site.Public, pages{"Grüße.html": "Gr\x81\xe1e.html", "index.html": "Gr\x81\xe1e.html", ".well-known/a": "a"})
}

func badZips(t testing.TB) map[string][]byte {
	good := zipOf(t, nil, "index.html", "b")
	odd := func(change func(*zip.FileHeader)) []byte { return zipOf(t, change, "index.html", "b") }
	lying := bytes.Clone(good) // more comes out than its list says
	lying[bytes.Index(lying, []byte("PK\x01\x02"))+24] = 1
	many := make([]string, site.MaxFiles+1)
	for i := range many {
		many[i] = strings.Repeat("d/", i%3) + "f" + string(rune(0x4e00+i))
	}
	return map[string][]byte{
		"is not a ZIP":          []byte("<html>Please log in"),
		"its end is missing":    good[:len(good)-30],
		"is damaged":            odd(func(h *zip.FileHeader) { h.CRC32++ }),
		"ZIP is damaged":        lying,
		"1 GB":                  odd(func(h *zip.FileHeader) { h.UncompressedSize64 = 1 << 63 }),
		"password":              odd(func(h *zip.FileHeader) { h.Flags |= 1 }),
		"“b” is packed":         odd(func(h *zip.FileHeader) { h.Method = 14 }),
		"“b” is no file":        odd(func(h *zip.FileHeader) { h.SetMode(fs.ModeSymlink) }),
		"“a/../../b” points":    zipOf(t, nil, "index.html", `a\..\..\b`),
		"“/b” points":           zipOf(t, nil, "index.html", "/b"),
		"“C:/b” points":         zipOf(t, nil, "index.html", `C:\b`),
		"“A.txt” and “a.txt”":   zipOf(t, nil, "a.txt", "A.txt"),
		"“img/” and “Img/”":     zipOf(t, nil, "Img/a", "img/b"),
		"“a/” and “a”":          zipOf(t, nil, "a", "a/b"),
		"“é” and “é”":           zipOf(t, nil, "é", "e\u0301"),
		"No file can be called": zipOf(t, nil, strings.Repeat("long", 70)),
		"no files":              zipOf(t, nil, ".DS_Store"),
		"5,000 files":           zipOf(t, nil, many...),
	}
}

func TestABadZipIsRefusedInWordsAndChangesNothing(t *testing.T) {
	m := makerOf(t, spacetest.New(t), "ada")
	m.did(m.Replace(m.ctx, edition("one").source()))
	for says, packed := range badZips(t) {
		if _, err := m.Replace(m.ctx, draft.Zip(bytes.NewReader(packed))); err == nil || !strings.Contains(space.Explain(err).What, says) {
			t.Errorf("%v: %q; want %q", err, space.Explain(err).What, says)
		}
	}
	m.has(site.Public, edition("one"))
	m.tidy(site.Public)
}

func FuzzAnyZipIsPublishedOrRefusedInWords(f *testing.F) {
	f.Add(zipOf(f, nil, "a/index.html", `a\b.jpg`, "a/.git/x"))
	f.Add(zipOf(f, nil, "public/index.html", "data/a/b.json", "next/c"))
	f.Fuzz(func(t *testing.T, packed []byte) {
		m := makerOf(t, spacetest.New(t), "ada")
		if _, err := m.Replace(m.ctx, draft.Zip(bytes.NewReader(packed))); err != nil {
			if m.has(site.Public, nil); space.Explain(err).Status == 500 {
				t.Error(err)
			}
		}
	})
}

func TestAnAppKeepsItsRecordsAndAnExportBringsThemBack(t *testing.T) {
	m := makerOf(t, spacetest.New(t), "ada")
	m.put("/data/updates/a.json", "newer")
	r := m.did(m.Replace(m.ctx, dropOf(pages{
		"eggs/start.html": "s", "eggs/pages/index.html": "p", "eggs/public/index.md": "one", "eggs/next/index.md": "two", "eggs/notes.txt": "n",
		"eggs/data/updates/a.json": "older", "eggs/data/updates/b.json": "b",
	})))
	if m.has(site.Public, pages{"index.md": "one"}); r.Records != 2 {
		t.Errorf("%+v", r)
	}
	m.has(site.Next, pages{"index.md": "two"})
	m.did(m.Replace(m.ctx, dropOf(pages{"poll.xdc": string(zipOf(t, nil, "index.html", "manifest.toml", "data/words.json"))})))
	m.has(site.Public, pages{"index.html": "index.html", "manifest.toml": "manifest.toml", "data/words.json": "words.json"})
	m.has(site.Data, pages{"updates/a.json": "newer", "updates/b.json": "b"})
	m.tidy(site.Data, site.Next, "/notes.txt", site.Public)
}

func TestNothingPrivateComesAlongWithAFolder(t *testing.T) {
	photo, err := os.ReadFile("../../../media/redact/testdata/still.jpg")
	if err != nil || !bytes.Contains(photo, []byte("SECRET")) {
		t.Fatal("the photo tells nothing: ", err)
	}
	own, m := makerOf(t, spacetest.New(t), "ada"), makerOf(t, spacetest.New(t), "ada")
	for name, text := range (pages{"index.md": "one", ".env": "SECRET", "a/.git/config": "SECRET", "hen.jpg": string(photo), "no ending": string(photo), "odd.heic": "SECRET"}) {
		own.put("/eggs/"+name, text)
	}
	r := m.did(m.Replace(m.ctx, draft.Folder(own.fs, "/eggs")))
	got := m.read(site.Public)
	if len(got) != 3 || len(got["hen.jpg"]) != len(photo) || !slices.Equal(r.Unveiled, []string{"odd.heic"}) || len(r.LeftOut) != 2 {
		t.Errorf("%q, %+v", slices.Collect(maps.Keys(got)), r)
	}
	m.did(m.Lay(m.ctx, dropOf(pages{"index.md": "", "hen.jpg": string(photo)})))
	for name, text := range m.read("/") {
		if strings.Contains(text, "SECRET") {
			t.Errorf("%s tells", name)
		}
	}
	m.must(m.Discard(m.ctx))

	own.put("/eggs/index.md", "private")
	_, err = own.fs.Move(m.ctx, "/eggs", "/hens", space.MoveOptions{})
	m.must(err)
	m.must(m.Begin(m.ctx))
	m.put("/next/more.md", "edited")
	m.did(m.Publish(m.ctx))
	m.has(site.Public, got.with("more.md", "edited"))
	dir, err := m.state().Origin.In(m.ctx, own.fs)
	m.must(err)
	m.did(m.Replace(m.ctx, draft.Folder(own.fs, dir.Path)))
	m.has(site.Public, got.with("index.md", "private"))
}
