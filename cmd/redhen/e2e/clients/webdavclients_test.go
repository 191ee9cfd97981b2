//go:build e2e

package clients

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/unicode/norm"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// TestWebDAVClients_WorkAndDataSurvivesRestart has real WebDAV clients use a circle of three
// houses, spread over the boxes. Then all boxes restart, and every box must still have everything.
func TestWebDAVClients_WorkAndDataSurvivesRestart(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	t.Run("litmus", func(t *testing.T) { c.checkLitmus(t) })
	t.Run("rclone", func(t *testing.T) { c.checkRclone(t) })
	t.Run("lookalikes", func(t *testing.T) { c.checkEquivalentNames(t) })
	t.Run("cadaver", func(t *testing.T) { c.checkCadaver(t) })
	t.Run("curl", func(t *testing.T) { c.checkCurl(t) })
	t.Run("davfs2", func(t *testing.T) { c.checkDavfs(t) })
	t.Run("restart", func(t *testing.T) { c.checkRestartKeepsData(t) })
}

// litmusGoals returns, for each litmus suite, how many tests must pass and how many the suite runs.
func litmusGoals() map[string][2]int {
	return map[string][2]int{"basic": {16, 16}, "copymove": {13, 13}, "props": {29, 30}, "locks": {32, 34}, "http": {4, 4}}
}

var (
	litmusSummaryPattern = regexp.MustCompile("summary for `(\\w+)': of (\\d+) tests run: (\\d+) passed")
	litmusFailurePattern = regexp.MustCompile(`(?m)^.*(FAIL|WARNING).*$`)
)

func (c *testCircle) checkLitmus(t testing.TB) {
	out, err := runProgram(t, t.TempDir(), "", testtier.RequireTool(t, "litmus"), "-k", davURL(c.boxes[0])+"/", testUser, c.appPassword)
	goals := litmusGoals()
	seen := 0
	for _, m := range litmusSummaryPattern.FindAllStringSubmatch(out, -1) {
		goal, known := goals[m[1]]
		if !known {
			continue
		}
		seen++
		passed, err := strconv.Atoi(m[3])
		if err != nil || passed < goal[0] || m[2] != strconv.Itoa(goal[1]) {
			t.Errorf("%s: %s of %s tests passed, want %d of %d", m[1], m[3], m[2], goal[0], goal[1])
		}
		t.Logf("%s: %s of %s", m[1], m[3], m[2])
	}
	for _, line := range litmusFailurePattern.FindAllString(out, -1) {
		t.Log(line)
	}
	if seen != len(goals) || t.Failed() {
		t.Errorf("%d of %d suites ended (%v):\n%s", seen, len(goals), err, boxproc.LastLines(out, 30))
	}
}

// rcloneRunner returns a function that runs rclone. In its arguments, the prefix "box:" stands for
// the test user's files at box i.
func (c *testCircle) rcloneRunner(t testing.TB, i int) func(args ...string) (string, error) {
	t.Helper()
	rclone, home := testtier.RequireTool(t, "rclone"), t.TempDir()
	obscured, err := runProgram(t, home, c.appPassword, rclone, "obscure", "-")
	if err != nil {
		t.Fatal(obscured, err)
	}
	remote := fmt.Sprintf(":webdav,vendor=owncloud,url=%q,user=%s,pass=%s:", davURL(c.boxes[i]), testUser, strings.TrimSpace(obscured))
	return func(args ...string) (string, error) {
		for n := range args {
			if rest, ok := strings.CutPrefix(args[n], "box:"); ok {
				args[n] = remote + rest
			}
		}
		return runProgram(t, home, "", rclone, args...)
	}
}

// writeAwkwardTree writes a tree of files under dir and returns their number. The tree has file
// names that clients often mishandle, many small files and one large file.
func writeAwkwardTree(t testing.TB, dir string) (files int) {
	small, large := 1000, int64(64<<20)
	sizes := map[string]int64{
		"large.bin": large, "empty": 0, " begins with a space.txt": 11, "two  spaces .txt": 12,
		"Gr\u00fc\u00dfe & mehr/\u00e9t\u00e9 composed.txt":     13,
		"Gr\u00fc\u00dfe & mehr/e\u0301te\u0301 decomposed.txt": 14,
		"#1 100%/what?.txt": 15, "#1 100%/%41 'quoted' \"twice\".txt": 16, "#1 100%/semi;colon,comma+plus=is.txt": 17,
		"back\\slash.txt": 18, "鶏小屋/卵 🥚.txt": 19, "deep/er/and/er/and/er/file.txt": 20, ".hidden/.file": 21,
		"~tilde!$()[]{}^`|<>*:.txt": 22, "inline 16384.bin": 16384, "chunked 16385.bin": 16385, "two chunks.bin": 1<<20 + 1,
		strings.Repeat("long name ", 24) + ".txt": 23,
	}
	for i := range small {
		sizes[fmt.Sprintf("many/%02d/%04d.txt", i%10, i)] = int64(i)
	}
	seed := uint64(0)
	for name, size := range sizes {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		seed++
		b, err := io.ReadAll(newSeededReader(seed, size))
		if err == nil {
			err = os.WriteFile(file, b, 0o644)
		}
		modTime := time.Unix(1_600_000_000+int64(seed), 0)
		if err == nil {
			err = os.Chtimes(file, modTime, modTime)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return len(sizes)
}

func (c *testCircle) checkRclone(t testing.TB) {
	rclone, rcloneElsewhere := c.rcloneRunner(t, 1), c.rcloneRunner(t, 2)
	src, downloadDir := t.TempDir(), t.TempDir()
	files := writeAwkwardTree(t, src)
	must := func(out string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatalf("%v\n%s", err, boxproc.LastLines(out, 20))
		}
		return out
	}
	began := time.Now()
	must(rclone("sync", "--transfers", "8", src, "box:backup"))
	t.Logf("sync of %d files: %.1f s, most of it rclone's own 10 ms between two requests", files, time.Since(began).Seconds())
	if out := must(rclone("sync", "-v", src, "box:backup")); strings.Contains(out, "Copied") { // not a message
		t.Errorf("the second sync sent something again:\n%s", out)
	}
	must(rclone("moveto", "box:backup/many", "box:backup/moved"))
	must(rclone("copyto", "box:backup/large.bin", "box:backup/large copy.bin"))
	must(rclone("deletefile", "box:backup/large copy.bin"))
	if err := os.Rename(filepath.Join(src, "many"), filepath.Join(src, "moved")); err != nil {
		t.Fatal(err)
	}
	c.waitUntilSettled(1, 2)
	must(rcloneElsewhere("check", "--download", "--checkers", "8", src, "box:backup")) // at another house
	must(rcloneElsewhere("sync", "--transfers", "8", "box:backup", downloadDir))
	got, want := hashLocalTree(t, downloadDir), hashLocalTree(t, src)
	if !maps.Equal(got, want) || len(want) != files {
		t.Errorf("%d files came back, want %d, the same: %s", len(got), files, cmp.Diff(want, got))
	}
}

// hashLocalTree hashes all files under dir. The keys are their paths, normalized as a box stores
// them.
func hashLocalTree(t testing.TB, dir string) map[string]fileHash {
	t.Helper()
	all := map[string]fileHash{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all[norm.NFC.String(path[len(dir):])] = sha256.Sum256(b) // a box stores names in NFC
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// checkEquivalentNames writes files whose names differ only in case or in Unicode normalization. A
// space holds only one of them, and rejects names that differ from it in case. The rest of a folder
// that a client syncs must still arrive.
func (c *testCircle) checkEquivalentNames(t testing.TB) {
	c.makeFolder(t, "lookalikes")
	first := c.putFile(0, "lookalikes/Readme.txt", 100, 1000)
	c.waitUntilSettled(0, 1) // a box that does not know the first name yet makes a conflict copy
	for i, name := range []string{"README.TXT", "readme.txt"} {
		a, err := c.davRequest(c.ctx, i, http.MethodPut, "lookalikes/"+name, strings.NewReader("other"))
		if err != nil || a.statusCode != http.StatusConflict || !strings.Contains(a.body, "Readme.txt") {
			t.Errorf("%s: %v, %v; want 409 that names Readme.txt", name, a, err)
		}
	}
	c.putFile(0, "lookalikes/\u00e9t\u00e9.txt", 103, 1000)
	newer := c.putFile(0, "lookalikes/e\u0301te\u0301.txt", 200, 1000) // the same name in decomposed Unicode form, so this overwrites the file
	want := map[string]fileHash{"lookalikes/Readme.txt": first.hash, "lookalikes/\u00e9t\u00e9.txt": newer.hash}
	if got := c.hashRemoteTree(0, "lookalikes"); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	src := t.TempDir()
	for _, name := range []string{"NOTES", "notes", "other"} {
		if err := os.WriteFile(filepath.Join(src, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	rclone := c.rcloneRunner(t, 0)
	for range 2 {
		if out, err := rclone("sync", "--retries", "1", src, "box:lookalikes/synced"); err == nil || !strings.Contains(out, "the name is too similar to") {
			t.Errorf("rclone ended with %v, and without the reason:\n%s", err, out)
		}
		if got := c.hashRemoteTree(0, "lookalikes/synced"); len(got) != 2 || got["lookalikes/synced/other"] != hashString("other") {
			t.Errorf("got %v", got)
		}
	}
}

// seededHash returns the hash of the n bytes that are generated from seed.
func seededHash(seed uint64, n int64) fileHash {
	src := newSeededReader(seed, n)
	io.Copy(io.Discard, src) // reads from memory and never fails
	return src.hash()
}

// makeFolder creates a folder and waits until every box has it.
func (c *testCircle) makeFolder(t testing.TB, dir string) {
	t.Helper()
	if a, err := c.davRequest(c.ctx, 0, "MKCOL", dir, nil); err != nil || a.statusCode != http.StatusCreated {
		t.Fatal("MKCOL", dir, a, err)
	}
	c.eventually(dir+" is at every box", func(ctx context.Context) error {
		for i := range c.boxes {
			if a, err := c.davRequest(ctx, i, "PROPFIND", dir, nil, "Depth", "0"); err != nil || a.statusCode != http.StatusMultiStatus {
				return fmt.Errorf("%v, %w", a, err)
			}
		}
		return nil
	})
}

func (c *testCircle) checkCadaver(t testing.TB) {
	cadaver, home := testtier.RequireTool(t, "cadaver"), t.TempDir()
	host, _, _ := strings.Cut(strings.TrimPrefix(c.boxes[2].URL(), "http://"), ":")
	// Use the account password, as users type it into a file manager, instead of an app password.
	netrc := fmt.Sprintf("machine %s login %s password %q\n", host, testUser, testPassword)
	egg := filepath.Join(home, "egg.txt")
	for file, text := range map[string]string{".netrc": netrc, "egg.txt": "laid at six"} {
		if err := os.WriteFile(filepath.Join(home, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := "mkcol coop\ncd coop\nput " + egg + "\nlock egg.txt\ndiscover egg.txt\nunlock egg.txt\npropset egg.txt color brown\n" +
		"propget egg.txt color\ncopy egg.txt two.txt\nmove two.txt three.txt\nls\nget three.txt " + filepath.Join(home, "back.txt") +
		"\ndelete egg.txt\nquit\n"
	out, err := runProgram(t, home, script, cadaver, davURL(c.boxes[2])+"/")
	if err != nil || strings.Contains(out, "failed") || !strings.Contains(out, "brown") {
		t.Errorf("%v\n%s", err, out)
	}
	if b, err := os.ReadFile(filepath.Join(home, "back.txt")); string(b) != "laid at six" {
		t.Errorf("read back %q, %v", b, err)
	}
	want := map[string]fileHash{"coop/three.txt": hashString("laid at six")}
	if got := c.hashRemoteTree(2, "coop"); !maps.Equal(got, want) {
		t.Errorf("left behind: %v\n%s", got, out)
	}
}

// checkCurl logs in with Digest authentication, as Windows does, and tests the range and
// conditional requests that browsers and media players use.
func (c *testCircle) checkCurl(t testing.TB) {
	curl, home := testtier.RequireTool(t, "curl"), t.TempDir()
	file, other := filepath.Join(home, "f"), filepath.Join(home, "g")
	for name, digits := range map[string]string{file: "0123456789", other: "9876543210"} {
		if err := os.WriteFile(name, []byte(strings.Repeat(digits, 300_000)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	url := davURL(c.boxes[0]) + "/curl%20file"
	request := func(pass string, args ...string) string {
		t.Helper()
		out, err := runProgram(t, home, "", curl, append([]string{"-sS", "-i", "--digest", "-u", testUser + ":" + pass}, args...)...)
		if err != nil {
			t.Fatalf("%v\n%s", err, boxproc.LastLines(out, 20))
		}
		return out[strings.LastIndex(out[:min(len(out), 4000)], "HTTP/1.1 "):] // the last response; Digest authentication takes two
	}
	var put string
	c.eventually("curl's file is kept in two houses", func(context.Context) error {
		put = request(c.appPassword, "-T", file, url)
		if !regexp.MustCompile(`(?m)^Redhen-Kept: [23]\r`).MatchString(put) {
			return fmt.Errorf("PUT: %s", put)
		}
		return nil
	})
	etag := regexp.MustCompile(`(?m)^Etag: (".*")`).FindStringSubmatch(put)
	if !regexp.MustCompile(`^HTTP/1.1 20[14] `).MatchString(put) || etag == nil { // 204 if an earlier attempt was stored in only one house
		t.Fatalf("PUT: %s", put)
	}
	for _, x := range []struct {
		what, want string
		response   string
	}{
		{"a range", "HTTP/1.1 206", request(c.appPassword, "-r", "1048570-1048579", url)},
		{"the bytes of the range", "\r\n\r\n0123456789", request(c.appPassword, "-r", "1048570-1048579", url)},
		{"the end", "\r\n\r\n789", request(c.appPassword, "-r", "-3", url)},
		{"a range beyond the end", "HTTP/1.1 416", request(c.appPassword, "-r", "3000000-", url)},
		{"not modified", "HTTP/1.1 304", request(c.appPassword, "-H", "If-None-Match: "+etag[1], url)},
		{"a condition that holds", "HTTP/1.1 204", request(c.appPassword, "-H", "If-Match: "+etag[1], "-T", other, url)},
		{"one that no longer does", "HTTP/1.1 412", request(c.appPassword, "-H", "If-Match: "+etag[1], "-T", file, url)},
		{"its sentence", "Someone else has changed this file.", request(c.appPassword, "-H", "If-Match: "+etag[1], "-T", file, url)},
		{"a new file only", "HTTP/1.1 412", request(c.appPassword, "-H", "If-None-Match: *", "-T", file, url)},
		{"a wrong password", "HTTP/1.1 401", request("wrong", url)},
		{"more houses than there are", "HTTP/1.1 503", request(c.appPassword, "-H", "Redhen-Insist: 4", "-T", file, url)},
		{"as many as there are", "HTTP/1.1 204", request(c.appPassword, "-H", "Redhen-Insist: 2", "-T", file, url)},
	} {
		if !strings.Contains(x.response, x.want) {
			t.Errorf("%s: want %q in %.900s", x.what, x.want, x.response)
		}
	}
}

// checkDavfs mounts the test user's files on this machine with davfs2 and works with them. It fails
// if the machine cannot mount WebDAV folders.
func (c *testCircle) checkDavfs(t testing.TB) {
	testtier.RequireTool(t, "mount.davfs")
	home, err := os.MkdirTemp("", "redhen-davfs-") // davfs2 runs as its own system user
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	mountPoint := filepath.Join(home, "mnt")
	secrets := fmt.Sprintf("%s/ %s %q\n", davURL(c.boxes[1]), testUser, c.appPassword)
	config := fmt.Sprintf("secrets %s/secrets\ncache_dir %s/cache\nask_auth 0\ndelay_upload 0\nbackup_dir lost\n", home, home)
	for file, text := range map[string]string{"secrets": secrets, "config": config} {
		if err := os.WriteFile(filepath.Join(home, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for dir, mode := range map[string]fs.FileMode{home: 0o755, mountPoint: 0o755, filepath.Join(home, "cache"): 0o777} {
		if err := errors.Join(os.MkdirAll(dir, mode), os.Chmod(dir, mode)); err != nil {
			t.Fatal(err)
		}
	}
	out, err := runProgram(t, home, "", "mount.davfs", davURL(c.boxes[1])+"/", mountPoint, "-o", "conf="+filepath.Join(home, "config"))
	if err != nil {
		t.Fatalf("WebDAV folders cannot be mounted on this machine: %v %s", err, strings.TrimSpace(out))
	}
	mounted := true
	unmount := func() {
		if !mounted {
			return
		}
		mounted = false
		if out, err := runProgram(t, home, "", "umount.davfs", mountPoint); err != nil { // waits until everything is written
			t.Errorf("unmount: %v %s", err, out)
			syscall.Unmount(mountPoint, syscall.MNT_DETACH)
		}
	}
	t.Cleanup(unmount)
	c.exerciseMountedFolder(t, filepath.Join(mountPoint, "mounted"))
	unmount()
	want := map[string]fileHash{
		"mounted/nest":         {},
		"mounted/nest/big.bin": seededHash(7, 5<<20), "mounted/nest/moved.txt": hashString("one line\nanother line\n"),
		"mounted/nest/saved.txt": hashString("four"),
	}
	c.waitUntilSettled(1, 2)
	if got := c.hashRemoteTree(2, "mounted"); !maps.Equal(got, want) {
		t.Errorf("seen at another house: %v, want %v", got, want)
	}
}

// exerciseMountedFolder performs everyday file operations under dir.
func (c *testCircle) exerciseMountedFolder(t testing.TB, dir string) {
	t.Helper()
	big, err := io.ReadAll(newSeededReader(7, 5<<20))
	if err != nil {
		t.Fatal(err)
	}
	nest := filepath.Join(dir, "nest")
	for _, step := range []func() error{
		func() error { return os.MkdirAll(nest, 0o755) },
		func() error { return os.WriteFile(filepath.Join(nest, "big.bin"), big, 0o644) },
		func() error { return os.WriteFile(filepath.Join(nest, "note.txt"), []byte("one line\n"), 0o644) },
		func() error {
			return exec.Command("sh", "-c", `echo another line >> "$1"`, "sh", filepath.Join(nest, "note.txt")).Run()
		},
		func() error { return os.Rename(filepath.Join(nest, "note.txt"), filepath.Join(nest, "moved.txt")) },
		func() error { return os.WriteFile(filepath.Join(nest, "gone.txt"), []byte("x"), 0o644) },
		func() error { return os.Remove(filepath.Join(nest, "gone.txt")) },
		func() error { return saveRepeatedlyByRename(filepath.Join(nest, "saved.txt")) },
	} {
		if err := step(); err != nil {
			t.Error(err)
		}
	}
}

// saveRepeatedlyByRename saves a file four times within seconds in the way that editors, sed -i and
// rsync do. It writes a new file and renames it over the old one.
func saveRepeatedlyByRename(file string) error {
	for _, text := range []string{"one", "two", "three", "four"} {
		if err := errors.Join(os.WriteFile(file+".new", []byte(text), 0o644), os.Rename(file+".new", file)); err != nil {
			return err
		}
	}
	return nil
}

// checkRestartKeepsData shuts all boxes down cleanly and restarts them. Every box must still have
// everything.
func (c *testCircle) checkRestartKeepsData(t testing.TB) {
	c.waitUntilReplicated(0)
	c.waitUntilSettled(0, 1)
	before := c.hashRemoteTree(0, "")
	if len(before) < 100 {
		t.Errorf("only %d files and folders were written", len(before))
	}
	boxproc.StopAll(c.boxes...)
	for i := range c.boxes {
		c.restartBox(i)
	}
	c.waitUntilReplicated(2)
	for i := range c.boxes {
		if got := c.hashRemoteTree(i, ""); !maps.Equal(got, before) {
			t.Errorf("%s has %d files and folders, before the restart there were %d", boxNames()[i], len(got), len(before))
		}
	}
	t.Logf("%d files and folders are the same at %d boxes after the restart", len(before), len(c.boxes))
}
