//go:build e2e

package clients

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/importer"
	"redhen/appliance/feature/importer/importertest"
	"redhen/cmd/redhen/boxproc"
)

// imports runs redhen import for the person, and returns what it says and its exit code.
func (c *circle) imports(input string, args ...string) (string, int) {
	said, err := do(c.t, c.dir, input, os.Getenv(boxproc.ProgramVariable), append([]string{"--state", c.boxes[0].Dir, "import", "--for", person}, args...)...)
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		return said, ended.ExitCode()
	}
	if err != nil {
		c.t.Error(err)
	}
	return said, 0
}

func (c *circle) importSays(want string, wantCode int, input string, args ...string) string {
	c.t.Helper()
	said, code := c.imports(input, args...)
	if code != wantCode || !strings.Contains(said, want) {
		c.t.Fatalf("import %q ends with %d, want %d and %q:\n%s", args, code, wantCode, want, said)
	}
	return said
}

func (c *circle) photosHeld(ctx context.Context) (n int, err error) {
	err = c.boxes[0].Photos(person).Held(ctx, func(importer.Held) { n++ })
	return n, err
}

func TestATakeoutWithAPulledPlugEqualsOneWithout(t *testing.T) {
	t.Parallel()
	const photos = 500
	dir := filepath.Join(t.TempDir(), "takeout")
	zips, shots := importertest.Takeout(photos, 20_000)
	for name, zip := range zips {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, name), zip, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	calm, pulled := newCircle(t, 1), newCircle(t, 1)
	calm.importSays("500 photos, 2009 to 2015", 1, "no\n", dir)
	if n, err := calm.photosHeld(calm.ctx); n > 0 || err != nil {
		t.Fatalf("without a yes %d came: %v", n, err)
	}
	calm.importSays("500 came in.", 0, "yes\n", dir)

	ended := make(chan int, 1)
	go func() {
		_, code := pulled.imports("", "--yes", dir)
		ended <- code
	}()
	for n := 0; n < photos/5 && len(ended) == 0; {
		n, _ = pulled.photosHeld(pulled.ctx)
	}
	pulled.boxes[0].Kill()
	if code := <-ended; code != 1 {
		t.Fatalf("the plug was pulled, and the command ends with %d", code)
	}
	pulled.start(0)
	pulled.awaitSafe(0)
	said := pulled.importSays("are here already.", 0, "", "--yes", dir)
	t.Log(said)

	want, got := calm.tree(0, "Photos"), pulled.tree(0, "Photos")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-without +with a pulled plug:\n%s", diff)
	}
	where := map[sum]string{}
	for at, s := range got {
		where[s] = at
	}
	for _, s := range shots {
		if at := where[sumOf(string(s.Bytes))]; !strings.HasPrefix(at, s.Taken.Format("Photos/2006/01/")) {
			t.Errorf("the photo of %v is at %q", s.Taken, at)
		}
	}

	pulled.importSays("500 were removed.", 0, "", "--undo", regexp.MustCompile(`--undo (\w+)`).FindStringSubmatch(said)[1])
	if left := pulled.tree(0, "Photos"); len(left) > 0 {
		t.Errorf("after the undoing there is %v", left)
	}
	flipped := importertest.Zip(map[string][]byte{"bad.jpg": importertest.Photo(1, 3<<20, time.Time{}), "good.jpg": importertest.Photo(2, 100, time.Time{})})
	flipped[2<<20]++
	if err := os.WriteFile(dir+".zip", flipped, 0o644); err != nil {
		t.Fatal(err)
	}
	pulled.importSays("takeout.zip/bad.jpg: The zip is damaged", 1, "", "--yes", dir+".zip")
	if n, err := pulled.photosHeld(pulled.ctx); n != 1 {
		t.Errorf("of a good and a damaged photo %d came: %v", n, err)
	}
}

func TestTheCommandNamesAMissingPartAndLaterGivesItsDates(t *testing.T) {
	t.Parallel()
	const photo = "Takeout/Google Photos/Photos from 2014/a.jpg"
	dir, c := t.TempDir(), newCircle(t, 1)
	add := func(part, name string, content []byte) {
		if err := os.WriteFile(filepath.Join(dir, "takeout-20260304T120000Z-"+part+".zip"), importertest.Zip(map[string][]byte{name: content}), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	add("002", photo, importertest.Photo(1, 100, time.Time{}))
	c.importSays("Part 001 of the export is missing.", 0, "yes\n", dir)
	add("001", photo+".json", importertest.Note("a.jpg", time.Date(2014, 7, 1, 12, 0, 0, 0, time.UTC)))
	c.importSays("One got the date", 0, "yes\n", dir)
	if said := c.importSays("no second house yet", 0, "", dir); strings.Contains(said, "the date") {
		t.Errorf("the date was not kept:\n%s", said)
	}
}
