//go:build e2e

package clients

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"redhen/appliance/feature/site/draft"
	"redhen/provision/testtier"
)

// answers runs the program at a box, and wants it to say something.
func (c *circle) answers(t testing.TB, i int, says string, args ...string) {
	t.Helper()
	if out, _ := c.redhen(i, "", args...); !strings.Contains(out, says) {
		t.Fatalf("redhen %s: want %q in\n%s", args, says, out)
	}
}

// visit reads a page as a stranger.
func (c *circle) visit(ctx context.Context, i int, path string) (string, error) {
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.boxes[i].URL()+path, nil) // the address is good
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", path, answer.Status)
	}
	return string(b), err
}

func (c *circle) everywhere(path, says string) {
	for i := range c.boxes {
		c.wait(path+" says "+says, func(ctx context.Context) error {
			text, err := c.visit(ctx, i, path)
			if err == nil && !strings.Contains(text, says) {
				err = fmt.Errorf("it says %q", text)
			}
			return err
		})
	}
}

func filesOf(texts map[string]string) fstest.MapFS {
	all := fstest.MapFS{}
	for name, text := range texts {
		all[name] = &fstest.MapFile{Data: []byte(text), Mode: 0o644}
	}
	return all
}

func folderOf(t testing.TB, all fs.FS) string {
	dir := t.TempDir()
	if err := os.CopyFS(dir, all); err != nil {
		t.Fatal(err)
	}
	return dir
}

// site is made of a folder, of a ZIP, by rclone, and of its own export.
func (c *circle) site(t *testing.T) {
	c.host(t)
	from := folderOf(t, filesOf(map[string]string{"index.md": "# Eggs\n\nSee [when](open/hours).", "open/hours.md": "# At six\n\n[Back](/)", ".env": "secret"}))
	c.answers(t, 0, "Left out: .env", "site", "Eggs", "--from", from, "--as", person, "--for", "everybody")
	c.everywhere("/~eggs/open/hours", "At six")

	packed, err := os.Create(filepath.Join(t.TempDir(), "eggs.zip"))
	if err != nil || draft.Pack(packed, filesOf(map[string]string{"eggs/index.html": "<p>Sold out"})) != nil || packed.Close() != nil {
		t.Fatal("no ZIP: ", err)
	}
	c.answers(t, 1, "eggs is published: 1 file", "site", "eggs", "--from", packed.Name())
	c.everywhere("/~eggs/", "Sold out")
	c.answers(t, 2, "Only its makers", "site", "eggs", "--undo", "--as", "anna")
	c.answers(t, 2, "is not a ZIP", "site", "eggs", "--from", filepath.Join(from, "index.md"))
	c.answers(t, 2, "as it was before: 2 files", "site", "eggs", "--undo")
	c.everywhere("/~eggs/open/hours", "At six")

	home := t.TempDir()
	hidden, _ := do(t, home, c.secret, testtier.Tool(t, "rclone"), "obscure", "-") // a wrong one shows
	remote := fmt.Sprintf(":webdav,url=%q,user=%s,pass=%s:", c.boxes[1].URL()+"/dav", person, strings.TrimSpace(hidden))
	more := folderOf(t, filesOf(map[string]string{"public/prices.html": "<p>30 cents", "data/notes/a.json": "{}"}))
	if out, err := do(t, home, "", testtier.Tool(t, "rclone"), "copy", "--retries", "1", more, remote+"eggs"); err != nil {
		t.Fatal(err, out)
	}
	if out, err := do(t, home, "", testtier.Tool(t, "rclone"), "lsf", remote+"eggs"); out != "data/\npublic/\n" {
		t.Errorf("rclone lists: %v\n%s", err, out)
	}
	c.everywhere("/~eggs/prices", "30 cents")

	export := filepath.Join(home, "export")
	c.answers(t, 1, "opens without redhen", "export", "eggs", export)
	for name, link := range map[string]string{"index.html": `href="open/hours.html"`, "open/hours.html": `href="../index.html"`, "prices.html": "30 cents"} {
		if page, err := os.ReadFile(filepath.Join(export, draft.Pages, name)); !strings.Contains(string(page), link) {
			t.Errorf("%s: %v; want %s in\n%s", name, err, link, page)
		}
	}
	c.answers(t, 0, "is back: 1 record", "site", "hens", "--from", export, "--as", person, "--for", "everybody")
	c.everywhere("/~hens/open/hours", "At six")
	c.answers(t, 0, "for everybody in the world  by "+person, "site")
}

// siteWhileItIsRead publishes 200 files again and again, at one house after the other, while all are read.
func (c *circle) siteWhileItIsRead(t *testing.T) {
	const files, editions = 200, 5
	c.host(t)
	publish := func(n int) {
		all := map[string]string{}
		for i := range files {
			all[fmt.Sprintf("%d/%d.txt", i%5, i)] = strconv.Itoa(n)
		}
		began := time.Now()
		if _, err := c.boxes[n%len(c.boxes)].PublishFolder(c.ctx, "many", person, filesOf(all)); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d files published in %.1f s", files, time.Since(began).Seconds())
	}
	publish(0)
	c.answers(t, 0, "everybody", "site", "many", "--for", "everybody")
	c.everywhere("/~many/0/0.txt", "0")

	ctx, end := context.WithCancel(c.ctx)
	var readers sync.WaitGroup
	var reads atomic.Int64
	defer func() { end(); readers.Wait(); t.Logf("%d reads", reads.Load()) }()
	for house := range c.boxes {
		readers.Go(func() {
			for i, newest := 0, "0"; ; i = (i + 37) % files {
				text, err := c.visit(ctx, house, fmt.Sprintf("/~many/%d/%d.txt", i%5, i))
				if ctx.Err() != nil {
					return
				}
				if err != nil || text < newest {
					t.Errorf("house %d, after edition %s: %q, %v", house, newest, text, err)
					return
				}
				newest = text
				reads.Add(1)
			}
		})
	}
	for n := 1; n < editions; n++ {
		publish(n)
	}
	c.everywhere("/~many/4/199.txt", strconv.Itoa(editions-1))
}
