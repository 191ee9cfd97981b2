package zipstream

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

// buildZip builds an archive with fill and returns its bytes and a reader for it.
func buildZip(t *testing.T, fill func(*Folder)) ([]byte, *zip.Reader) {
	t.Helper()
	var b bytes.Buffer
	z := New(&b)
	fill(z.Root())
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes(), r
}

func addTestFile(t *testing.T, f *Folder, name, text string, compress bool) {
	t.Helper()
	w, err := f.CreateFile(name, time.Date(2024, 5, 1, 12, 30, 0, 0, time.FixedZone("", 7200)), compress)
	if err == nil {
		_, err = io.WriteString(w, text)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// TestWriter_ArchiveIsReadableSequentially checks that every entry is either deflated or declares
// its length before its data, so that the archive can be read sequentially.
func TestWriter_ArchiveIsReadableSequentially(t *testing.T) {
	b, r := buildZip(t, func(f *Folder) {
		addTestFile(t, f, "a.txt", strings.Repeat("hens ", 1000), true)
		addTestFile(t, f, "empty", "", false)
		addTestFile(t, f, "Äpfel.jpg", strings.Repeat("x", 200_000), false)
		if _, err := f.CreateFolder("nothing in it", time.Time{}); err != nil {
			t.Fatal(err)
		}
	})
	if len(r.File) != 4 || len(b) < 200_000 || len(b) > 205_000 {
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

// TestWriter_SanitizesAndDeduplicatesNames checks that names which are valid only on some systems
// are sanitized, and that no file takes the name of another.
func TestWriter_SanitizesAndDeduplicatesNames(t *testing.T) {
	_, r := buildZip(t, func(f *Folder) {
		for _, name := range []string{"Was?.txt", "Was*.txt", "was_.txt", "con.txt", "Ende.", "photo\u202egpj.exe", "Ärger.txt"} {
			addTestFile(t, f, name, name, true)
		}
	})
	want := []string{"Was_.txt", "Was_ (2).txt", "was_ (3).txt", "_con.txt", "Ende", "photogpj.exe", "Ärger.txt"}
	for i, f := range r.File {
		if f.Name != want[i] {
			t.Errorf("got %q, want %q", f.Name, want[i])
		}
	}
}

// TestWriter_SupportsMoreThan65535Files checks an archive with more entries than the original zip
// format of 1989 can count.
func TestWriter_SupportsMoreThan65535Files(t *testing.T) {
	const fileCount = 66_000
	_, r := buildZip(t, func(f *Folder) {
		for i := range fileCount {
			addTestFile(t, f, fmt.Sprint(i), "", false)
		}
	})
	if len(r.File) != fileCount {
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
