//go:build long

package sitesui

import "testing"

func TestInsertImage_GetsItsOwnParagraph(t *testing.T) {
	const img = `<img src="p.jpg" alt="hen" style="max-width: 100%">`
	for _, c := range []struct {
		file, text string
		line       int
		want       string
	}{
		{"a.md", "", 0, "\n![hen](p.jpg)\n"},
		{"a.md", "one\n\ntwo\n", 1, "one\n\n![hen](p.jpg)\n\ntwo\n"},
		{"a.md", "one\n\ntwo\n", 2, "one\n\n![hen](p.jpg)\n\ntwo\n"},
		{"news/a.MD", "one\n\n\n", 9, "one\n\n![hen](../p.jpg)\n"},
		{"a.html", "<p>İ</BODY></html>", -1, "<p>İ" + img + "\n</BODY></html>\n"},
		{"a.html", "<p>one\n</body>", 1, "<p>one\n\n" + img + "\n\n</body>\n"},
	} {
		if got := (pageImage{sitePath: "p.jpg"}).insertInto(c.text, c.file, c.line, "hen"); got != c.want {
			t.Errorf("%s, %q, line %d: got %q, want %q", c.file, c.text, c.line, got, c.want)
		}
	}
}
