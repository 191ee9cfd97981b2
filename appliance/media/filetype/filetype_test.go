package filetype

import (
	"mime"
	"testing"
)

var sampleHeaders = map[string]string{
	"jpeg": "\xff\xd8\xff\xe0\x00\x10JFIF\x00\x01\x01\x00\x00\x01\x00\x01\x00\x00", "png": "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR\x00\x00\x00\x01", "heic": "\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic",
	"webp": "RIFF\x1a\x00\x00\x00WEBPVP8L\r\x00\x00\x00", "mp4": "\x00\x00\x00\x18ftypmp42\x00\x00\x00\x00mp42isom", "pdf": "%PDF-1.4\n", "mp3": "\xff\xfb\x90\x64\x00\x00\x00\x00", "exe": "MZ\x90\x00\x03\x00\x00\x00\x04\x00\x00\x00\xff\xff",
	"text": "500 g apples\n", "old": "Gr\xfc\xdfe aus K\xf6ln", "html": "<html><script>alert(1)</script>", "junk": "\x01\x02\x03\x04\x05\x06\x07\x00\x00\xf1\xf2",
}

// TestDetect checks that a photo is recognized under any name, and that nothing that could run code
// is displayed inline.
func TestDetect(t *testing.T) {
	for _, c := range []struct {
		name, head string
		mediaType  string
		category   Category
		inline     bool
	}{
		{"IMG_1.JPG", "jpeg", "image/jpeg", Image, true}, {"Oma am See", "jpeg", "image/jpeg", Image, true}, {"Oma 12.8", "heic", "image/heic", Image, false},
		{"photo.jpg", "png", "image/png", Image, true}, {"photo.txt", "jpeg", "image/jpeg", Image, true}, {"photo.jpg", "junk", "image/jpeg", Image, true},
		{"photo.jpg", "text", "image/jpeg", Image, true}, {"film", "mp4", "video/mp4", Video, true}, {"song.m4a", "mp4", "audio/mp4", Audio, true},
		{"README", "text", "text/plain", Text, true}, {"Brief", "old", "text/plain", Text, true}, {"a.md", "text", "text/markdown", Text, true}, {"x", "junk", "application/octet-stream", Other, false},
		{"page.html", "html", "text/html", Other, false}, {"page", "html", "text/plain", Text, true}, {"photo.jpg", "html", "image/jpeg", Image, true},
		{"photo.jpg.exe", "exe", "application/vnd.microsoft.portable-executable", Executable, false}, {"code.js", "text", "text/javascript", Executable, false}, {"tax", "pdf", "application/pdf", Other, false}, {"song", "mp3", "audio/mpeg", Audio, true},
	} {
		if k := Detect(c.name, []byte(sampleHeaders[c.head])); k.MediaType != c.mediaType || k.Category != c.category || k.CanDisplayInline() != c.inline {
			t.Errorf("%s of %s: %+v, shown %v", c.name, c.head, k, k.CanDisplayInline())
		}
	}
	for ext, mediaType := range mediaTypesByExtension() {
		if got, _, err := mime.ParseMediaType(mediaType); err != nil || got != mediaType {
			t.Errorf("%s: %q, %v", ext, mediaType, err)
		}
	}
}

// TestDetect_ClassifiesAllExecutables checks that every executable extension is classified as such,
// even after a name such as "photo.jpg".
func TestDetect_ClassifiesAllExecutables(t *testing.T) {
	for ext := range executableExtensions() {
		for _, head := range []string{"", "text", "exe"} {
			if k := Detect("photo.jpg"+ext, []byte(sampleHeaders[head])); k.Category != Executable {
				t.Errorf("%s of %q: %+v", ext, head, k)
			}
		}
	}
}

// TestPreserveExtension checks that renaming a file keeps its extension unless the user
// deliberately changes it.
func TestPreserveExtension(t *testing.T) {
	for _, c := range [][3]string{
		{"IMG_1007.JPG", "Oma am See", "Oma am See.JPG"}, {"IMG_1007.JPG", "See 12.8", "See 12.8.JPG"}, {"a.jpg", "Mr.Brown", "Mr.Brown.jpg"}, {"a.jpg", "Dr. Müller", "Dr. Müller.jpg"}, {"a.jpg", "So…", "So….jpg"}, {"a.jpg", "Ende.", "Ende.jpg"},
		{"a.txt", "b.md", "b.md"}, {"a.txt", "a.bak", "a.bak"}, {"README.txt", "README", "README"}, {"notes", "letter", "letter"}, {"x.hen", "y", "y.hen"}, {".txt", "y", "y"}, {"a.jpg", "b.PNG", "b.PNG"}, {"a.jpg", "St.Anna", "St.Anna.jpg"},
		{"a.jpg", "oma.see", "oma.see.jpg"}, {"a.mov", "Nr.5a", "Nr.5a.mov"}, {"a.pdf", "Rechnung amazon.de", "Rechnung amazon.de.pdf"}, {"a.pdf", "Bill of shop.com", "Bill of shop.com.pdf"},
		{"a.jpg", "a.bak", "a.bak"}, {"a.jpg", "b.jpg.old", "b.jpg.old"}, {"a.txt", "main.go", "main.go"}, {"a.exe", "b.exe", "b.exe"},
	} {
		if got := PreserveExtension(c[0], c[1]); got != c[2] {
			t.Errorf("%s to %s: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

// TestNameWithExtension checks that a file gets an extension that other computers recognize, but no
// redundant second one.
func TestNameWithExtension(t *testing.T) {
	for _, c := range [][3]string{
		{"Oma am See", "jpeg", "Oma am See.jpg"}, {"See 12.8", "jpeg", "See 12.8.jpg"}, {"a.jpg", "png", "a.jpg"}, {"a.txt", "jpeg", "a.txt.jpg"}, {"README", "text", "README"},
		{"a.orf", "jpeg", "a.orf"}, {"a.pages", "pdf", "a.pages"}, {"tax", "pdf", "tax.pdf"}, {"x", "junk", "x"},
	} {
		if got := Detect(c[0], []byte(sampleHeaders[c[1]])).NameWithExtension(c[0]); got != c[2] {
			t.Errorf("%s of %s: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

// TestIsSystemFile checks that system files are distinguished from user files.
func TestIsSystemFile(t *testing.T) {
	for _, name := range []string{"._photo.jpg", ".DS_Store", "Thumbs.db", "desktop.ini", "Desktop.ini", "~$letter.docx", "$RECYCLE.BIN", ".~lock.a.odt#", "__MACOSX", ".Trash-1000"} {
		if !IsSystemFile(name) {
			t.Errorf("%s stands among the files", name)
		}
	}
	for _, name := range []string{"photo.jpg", ".bashrc", "_notes.txt", "$5 bill.jpg", "~ home", "thumbs", "desktop.jpg", ".", ""} {
		if IsSystemFile(name) {
			t.Errorf("%s is folded away", name)
		}
	}
}

func FuzzOf(f *testing.F) {
	for _, head := range sampleHeaders {
		f.Add("photo.jpg", []byte(head))
	}
	f.Fuzz(func(t *testing.T, name string, head []byte) {
		if k := Detect(name, head); k.CanDisplayInline() && (k.MediaType == "image/svg+xml" || k.MediaType == "text/html" || k.Category == Executable) {
			t.Errorf("%q is shown: %+v", name, k)
		}
		PreserveExtension(name, string(head))
		DetectKind(name, head)
		SkippedAncestor(name)
		SkipFile(name)
	})
}
