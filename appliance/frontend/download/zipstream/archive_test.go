package zipstream

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
)

var testZone = time.FixedZone("", 7200)

func newTestArchive(fill func(*Folder)) *Archive {
	a := New(testZone, Missing{"missing.txt", "Missing:", func(path string, err error) string { return path + ": " + err.Error() }})
	fill(a.Root())
	return a
}

// get requests an archive. A response that is aborted has the status 0.
func get(s *Server, fill func(*Folder), header ...string) (w *httptest.ResponseRecorder) {
	r := httptest.NewRequest("GET", "/zip", nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w = httptest.NewRecorder()
	defer func() {
		if p := recover(); p == http.ErrAbortHandler {
			w.Code = 0
		} else if p != nil {
			panic(p)
		}
	}()
	s.Serve(r.Context(), w, r, "ada", newTestArchive(fill))
	return w
}

// buildZip builds an archive with fill and returns its bytes and a reader for it.
func buildZip(t *testing.T, fill func(*Folder)) ([]byte, *zip.Reader) {
	t.Helper()
	w := get(&Server{}, fill)
	r, err := zip.NewReader(bytes.NewReader(w.Body.Bytes()), int64(w.Body.Len()))
	if err != nil || w.Header().Get("Content-Length") != fmt.Sprint(w.Body.Len()) {
		t.Fatalf("%v, %d bytes, %v", err, w.Body.Len(), w.Header())
	}
	return w.Body.Bytes(), r
}

type seekCloser struct{ io.ReadSeeker }

func (seekCloser) Close() error { return nil }

func testFile(text string) File {
	return File{
		ModTime: time.Date(2024, 5, 1, 12, 30, 0, 0, testZone), Size: int64(len(text)), Version: fmt.Sprint(crc32.ChecksumIEEE([]byte(text))),
		Open: func(context.Context) (io.ReadCloser, error) { return seekCloser{strings.NewReader(text)}, nil },
	}
}

// TestArchive_ArchiveIsReadableSequentially checks that every entry is either deflated or declares
// its length before its data, so that the archive can be read sequentially.
func TestArchive_ArchiveIsReadableSequentially(t *testing.T) {
	b, r := buildZip(t, func(f *Folder) {
		f.AddFile("a.txt", testFile(strings.Repeat("hens ", 1000)))
		f.AddFile("empty", testFile(""))
		f.AddFile("Äpfel.jpg", testFile(strings.Repeat("x", 200_000)))
		f.AddFolder("nothing in it", time.Time{})
	})
	if len(r.File) != 4 || len(b) < 200_000 || len(b) > 206_000 {
		t.Errorf("%d entries, %d bytes", len(r.File), len(b))
	}
	for _, f := range r.File {
		at, err := f.DataOffset()
		if err != nil {
			t.Fatal(err)
		}
		local := b[int(at)-30-len(f.Name)-len(f.Extra):]
		if i := bytes.Index(local, []byte("PK\x03\x04")); i >= 0 {
			local = local[i:]
		}
		flags, method := binary.LittleEndian.Uint16(local[6:]), binary.LittleEndian.Uint16(local[8:])
		if flags&8 != 0 && method != zip.Deflate {
			t.Errorf("%s: flags %x, method %d", f.Name, flags, method)
		}
		if f.Name == "Äpfel.jpg" && flags&0x800 == 0 {
			t.Errorf("%s is not marked as UTF-8", f.Name)
		}
	}
	if got := r.File[0]; got.ModifiedTime != 12<<11|30<<5 || got.Modified.UTC().Hour() != 10 {
		t.Errorf("%v, %x", got.Modified, got.ModifiedTime)
	}
	if got := r.File[3]; got.Name != "nothing in it/" || got.Modified.Year() < 1979 {
		t.Errorf("%s of %v", got.Name, got.Modified)
	}
}

// TestArchive_SanitizesAndDeduplicatesNames checks that names which are valid only on some systems
// are sanitized, and that no file takes the name of another.
func TestArchive_SanitizesAndDeduplicatesNames(t *testing.T) {
	_, r := buildZip(t, func(f *Folder) {
		for _, name := range []string{"Was?.txt", "Was*.txt", "was_.txt", "con.txt", "Ende.", "photo\u202egpj.exe", "Ärger.txt"} {
			f.AddFile(name, testFile(name))
		}
	})
	want := []string{"Was_.txt", "Was_ (2).txt", "was_ (3).txt", "_con.txt", "Ende", "photogpj.exe", "Ärger.txt"}
	for i, f := range r.File {
		if f.Name != want[i] {
			t.Errorf("got %q, want %q", f.Name, want[i])
		}
	}
}

// TestArchive_SupportsMoreThan65535Files checks an archive with more entries than the original zip
// format of 1989 can count.
func TestArchive_SupportsMoreThan65535Files(t *testing.T) {
	testtier.LongOnly(t)
	const fileCount = 66_000
	_, r := buildZip(t, func(f *Folder) {
		for i := range fileCount {
			f.AddFile(fmt.Sprint(i), testFile(""))
		}
		f.AddFile("lost", File{Version: "1", Size: 1000, Open: openText("too short")})
	})
	if len(r.File) != fileCount+1 || r.File[fileCount].Name != "missing.txt" {
		t.Errorf("%d", len(r.File))
	}
}

func FuzzName(f *testing.F) {
	for _, s := range []string{"a:b", "...", "com1", "\u202e", "aux .txt"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, name string) {
		got := SanitizeName(name)
		if got == "" || strings.ContainsAny(got, `\/:*?"<>|`) || strings.HasSuffix(got, ".") || strings.HasSuffix(got, " ") {
			t.Errorf("%q: %q", name, got)
		}
	})
}
