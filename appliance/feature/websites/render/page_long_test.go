//go:build long

package render

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/sitehost/site"
)

// The test uses Debian's python3-feedparser, on which many feed readers are built.
func TestFeed_ParsesWithFeedparser(t *testing.T) {
	w := newTestEnv(t, fileContents{"index.md": "# Hens & <Co\n\nAll about the hens"})
	w.get("").WantNo("feed.xml", "<nav")
	w.get("feed.xml").WantStatus(404)
	w.putFiles(site.PublicDir, fileContents{"news/2026-03-01 Grüße.md": "# One ]]> \\<b\\> \x01\n\nSee [this](../about) and ![a hen](hen.jpg)", "news/b.md": "---\ndate: 2026-04-02T10:00:00+02:00\n---\nTwo"})
	feed := w.get("feed.xml").WantStatus(200).WantHeader("Content-Type", "application/atom+xml; charset=utf-8").Body
	ids := regexp.MustCompile(`<id>.*</id>`)
	w.visit.Origin, w.visit.BasePath = "https://eggs.example", "/"
	w.get("feed.xml").WantInOrder(ids.FindAllString(feed, -1)...).WantInOrder("https://eggs.example/news/b").WantNo("box.test")

	const python = "/usr/bin/python3"
	reader := exec.Command(python, "-X", "utf8", "-c", `import feedparser, sys
f = feedparser.parse(sys.stdin.buffer.read())
print(f.version, bool(f.bozo), f.feed.title, f.feed.link, f.feed.language, len({e.id for e in f.entries}))
for e in f.entries: print(e.title, e.link, e.updated_parsed[:4], e.content[0].value)`)
	reader.Stdin = strings.NewReader(feed)
	got, err := reader.CombinedOutput()
	want := `atom10 False Hens & <Co http://box.test/~eggs/ en 2
B http://box.test/~eggs/news/b (2026, 4, 2, 8) <p>Two</p>
One ]]> <b> ` + "\ufffd" + ` http://box.test/~eggs/news/2026-03-01%20Gr%C3%BC%C3%9Fe (2026, 3, 1, 12) <p class="lead">See <a href="http://box.test/~eggs/about">this</a> and <img alt="a hen" src="http://box.test/~eggs/news/hen.jpg" /></p>
`
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}
