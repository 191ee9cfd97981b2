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

	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/feature/websites/siteapi"
	"redhen/provision/testtier"
)

// wantCLIOutput runs the redhen command against box i, and fails the test unless the output
// contains wantText.
func (c *testCircle) wantCLIOutput(t testing.TB, i int, wantText string, args ...string) {
	t.Helper()
	if out, _ := c.runCLI(i, "", args...); !strings.Contains(out, wantText) {
		t.Fatalf("redhen %s: want %q in\n%s", args, wantText, out)
	}
}

// getAnonymously fetches a page from box i as an anonymous visitor.
func (c *testCircle) getAnonymously(ctx context.Context, i int, path string) (string, error) {
	r, _ := http.NewRequestWithContext(ctx, http.MethodGet, c.boxes[i].URL()+path, nil) // the URL is valid
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", path, resp.Status)
	}
	return string(b), err
}

// waitForPageEverywhere waits until every box serves a page at path that contains wantText.
func (c *testCircle) waitForPageEverywhere(path, wantText string) {
	for i := range c.boxes {
		c.eventually(path+" says "+wantText, func(ctx context.Context) error {
			text, err := c.getAnonymously(ctx, i, path)
			if err == nil && !strings.Contains(text, wantText) {
				err = fmt.Errorf("it says %q", text)
			}
			return err
		})
	}
}

func mapFSFromTexts(texts map[string]string) fstest.MapFS {
	all := fstest.MapFS{}
	for name, text := range texts {
		all[name] = &fstest.MapFile{Data: []byte(text), Mode: 0o644}
	}
	return all
}

func copyToTempDir(t testing.TB, all fs.FS) string {
	dir := t.TempDir()
	if err := os.CopyFS(dir, all); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkSitePublishing publishes a site from a folder, from a ZIP file, through rclone, and from the
// site's own export.
func (c *testCircle) checkSitePublishing(t *testing.T) {
	c.newKeeperSession(t)
	from := copyToTempDir(t, mapFSFromTexts(map[string]string{"index.md": "# Eggs\n\nSee [when](open/hours).", "open/hours.md": "# At six\n\n[Back](/)", ".env": "secret"}))
	c.wantCLIOutput(t, 0, "Skipped: .env", "site", "Eggs", "--from", from, "--as", testUser, "--for", "everybody")
	c.waitForPageEverywhere("/~eggs/open/hours", "At six")

	club := []string{"site", "Club", "--as", testUser, "--for", "everybody", "--from", copyToTempDir(t, mapFSFromTexts(map[string]string{"index.md": "# Club", "_data/members.csv": "Ann"}))}
	c.wantCLIOutput(t, 0, "“_data/members.csv”. To keep them private", club...)
	c.wantCLIOutput(t, 0, `"unlinked": [`, append(club, "--json")...)
	c.wantCLIOutput(t, 0, "stay private: “_private/unlinked/_data/members.csv”", append(club, "--unlinked", "private")...)

	zipFile, err := os.Create(filepath.Join(t.TempDir(), "eggs.zip"))
	if err != nil || draft.WriteZip(zipFile, mapFSFromTexts(map[string]string{"eggs/index.html": "<p>Sold out"})) != nil || zipFile.Close() != nil {
		t.Fatal("no ZIP: ", err)
	}
	c.wantCLIOutput(t, 1, "Published eggs: 1 file", "site", "eggs", "--from", zipFile.Name())
	c.waitForPageEverywhere("/~eggs/", "Sold out")
	c.wantCLIOutput(t, 2, "Only its editors", "site", "eggs", "--undo", "--as", "anna")
	c.wantCLIOutput(t, 2, "isn’t a ZIP", "site", "eggs", "--from", filepath.Join(from, "index.md"))
	c.wantCLIOutput(t, 2, "Restored the previous version of eggs: 2 files", "site", "eggs", "--undo")
	c.waitForPageEverywhere("/~eggs/open/hours", "At six")

	home := t.TempDir()
	obscured, _ := runProgram(t, home, c.appPassword, testtier.RequireTool(t, "rclone"), "obscure", "-") // the error is ignored, because a wrongly obscured password fails the steps below
	remote := fmt.Sprintf(":webdav,url=%q,user=%s,pass=%s:", c.boxes[1].URL()+"/dav", testUser, strings.TrimSpace(obscured))
	more := copyToTempDir(t, mapFSFromTexts(map[string]string{"public/prices.html": "<p>30 cents", "data/notes/a.json": "{}"}))
	if out, err := runProgram(t, home, "", testtier.RequireTool(t, "rclone"), "copy", "--retries", "1", more, remote+"eggs"); err != nil {
		t.Fatal(err, out)
	}
	if out, err := runProgram(t, home, "", testtier.RequireTool(t, "rclone"), "lsf", remote+"eggs"); out != "data/\npublic/\n" {
		t.Errorf("rclone lists: %v\n%s", err, out)
	}
	c.waitForPageEverywhere("/~eggs/prices", "30 cents")

	export := filepath.Join(home, "export")
	c.wantCLIOutput(t, 1, "view the site without redhen", "export", "eggs", export)
	for name, link := range map[string]string{"index.html": `href="open/hours.html"`, "open/hours.html": `href="../index.html"`, "prices.html": "30 cents"} {
		if page, err := os.ReadFile(filepath.Join(export, draft.ExportPagesDir, name)); !strings.Contains(string(page), link) {
			t.Errorf("%s: %v; want %s in\n%s", name, err, link, page)
		}
	}
	c.wantCLIOutput(t, 0, "Restored visitors' data: 1 record", "site", "hens", "--from", export, "--as", testUser, "--for", "everybody")
	c.waitForPageEverywhere("/~hens/open/hours", "At six")
	c.wantCLIOutput(t, 0, "for everyone  by "+testUser, "site")
}

// checkPublishDuringReads publishes 200 files repeatedly, at one house after another, while
// visitors read the site at all houses.
func (c *testCircle) checkPublishDuringReads(t *testing.T) {
	const files, editions = 200, 5
	c.newKeeperSession(t)
	publish := func(n int) {
		all := map[string]string{}
		for i := range files {
			all[fmt.Sprintf("%d/%d.txt", i%5, i)] = strconv.Itoa(n)
		}
		began := time.Now()
		if _, err := siteapi.PublishFolder(c.ctx, c.boxes[n%len(c.boxes)].Client, "many", testUser, "", mapFSFromTexts(all)); err != nil {
			t.Fatal(err)
		}
		t.Logf("%d files published in %.1f s", files, time.Since(began).Seconds())
	}
	publish(0)
	c.wantCLIOutput(t, 0, "Visible to everyone", "site", "many", "--for", "everybody")
	c.waitForPageEverywhere("/~many/0/0.txt", "0")

	ctx, cancel := context.WithCancel(c.ctx)
	var readers sync.WaitGroup
	var reads atomic.Int64
	defer func() { cancel(); readers.Wait(); t.Logf("%d reads", reads.Load()) }()
	for house := range c.boxes {
		readers.Go(func() {
			for i, newest := 0, "0"; ; i = (i + 37) % files {
				text, err := c.getAnonymously(ctx, house, fmt.Sprintf("/~many/%d/%d.txt", i%5, i))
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
	c.waitForPageEverywhere("/~many/4/199.txt", strconv.Itoa(editions-1))
}
