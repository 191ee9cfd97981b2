//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
)

// smallDisk makes dir a disk of its own, of some MiB, and returns how to give it
// another size.
func smallDisk(t testing.TB, dir string, mib int) (resize func(mib int)) {
	t.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	mount := func(mib int, flags uintptr) error {
		return syscall.Mount("tmpfs", dir, "tmpfs", flags, fmt.Sprintf("size=%dm,mode=700", mib))
	}
	if err := mount(mib, 0); err != nil {
		t.Fatalf("a small disk needs the right to mount (%v)", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Errorf("unmount the small disk: %v", err)
		}
	})
	return func(mib int) {
		t.Helper()
		if err := mount(mib, syscall.MS_REMOUNT); err != nil {
			t.Fatal(err)
		}
	}
}

// fillDisk writes a foreign file until there is no room at all.
func fillDisk(t testing.TB, dir string) (file string) {
	t.Helper()
	file = filepath.Join(dir, "something else")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, size := range []int{1 << 20, 4 << 10, 1} {
		for block := make([]byte, size); err == nil; {
			_, err = f.Write(block)
		}
		if !isFull(err) {
			t.Fatal(err)
		}
		err = nil
	}
	return file
}

func isFull(err error) bool {
	e, ok := err.(*os.PathError)
	return ok && e.Err == syscall.ENOSPC
}

// TestAFullDisk has rclone fill a box's small disk: the rest passes on to the houses
// with room, the person is told, and what fits nowhere is refused; on a disk without
// a single byte left it still shows its pages, takes small files, and starts again; with a larger disk
// everything goes on, and nothing that was answered is lost.
func TestAFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	small := filepath.Join(dir, "box-1")
	resize := smallDisk(t, small, 176)
	smallDisk(t, filepath.Join(dir, "box-2"), 384)
	smallDisk(t, filepath.Join(dir, "box-3"), 384)
	c := newBoxes(t, dir, 3)
	c.found()
	c.awaitSafe(0)

	const files, size = 40, 3 << 20
	source := t.TempDir()
	sums := map[string]sum{}
	for i := range files {
		src, name := drawn(uint64(i), size), fmt.Sprintf("film %02d.mkv", i)
		b, err := io.ReadAll(src)
		if err != nil {
			t.Fatal(err)
		}
		sums[name] = src.sum()
		if err := os.WriteFile(filepath.Join(source, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rclone := c.rcloneAt(t, 0)
	copyAll := []string{"copy", "-v", "--retries", "1", "--low-level-retries", "1", "--transfers", "2", source, "box:films"}
	out, err := rclone(slices.Clone(copyAll)...)
	confirmed := regexp.MustCompile(`(?m)(film \d+\.mkv): Copied`).FindAllStringSubmatch(out, -1)
	if err != nil || len(confirmed) != files {
		t.Fatalf("rclone saved %d of %d files: %v\n%s", len(confirmed), files, err, boxproc.LastLines(out, 25))
	}
	intact := func(at int) {
		t.Helper()
		for _, m := range confirmed {
			c.want(at, "films/"+m[1], sums[m[1]])
		}
	}
	intact(0)
	intact(1)

	refusal := func() {
		t.Helper()
		a, err := c.dav(c.ctx, 0, http.MethodPut, "refused.bin", drawn(9, 100_000), "X-Expected-Entity-Length", fmt.Sprint(int64(10e9)))
		if err != nil || a.code != http.StatusInsufficientStorage || !strings.Contains(a.said, "There is no room left for this. Nothing was changed or lost.") {
			t.Errorf("what fits nowhere: %v, %v", a, err)
		}
		// Right after a restart the box has heard only some houses, and the sentence is about that.
		c.await(0, "the disk is full", func(r status.Report) bool {
			return strings.Contains(r.Sentence, "This house is full.") &&
				slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == status.CodeDiskFull })
		})
		said := c.says(0)
		if !strings.Contains(said, "The disk of hen is full") || !strings.Contains(said, "if enough other houses have room for it") {
			t.Errorf("redhen status says:\n%s", said)
		}
	}
	refusal()
	huge := filepath.Join(t.TempDir(), "huge.mkv")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 300<<20)); err != nil { // all a hole
		t.Fatal(err)
	}
	out, err = rclone("copy", "--retries", "1", "--low-level-retries", "1", huge, "box:films")
	if err == nil || !strings.Contains(out, "507") || !strings.Contains(out, "There is no room left for this.") {
		t.Errorf("rclone with what fits nowhere: %v\n%s", err, boxproc.LastLines(out, 15))
	}
	t.Logf("redhen status says:\n%s", c.says(0))
	c.putSafe(1, "at another house.bin", 100, 2<<20)

	foreign := fillDisk(t, small)
	refusal()
	others := map[string]sum{"small.txt": c.putSafe(0, "small.txt", 10, 10).sum}
	for i := range 30 {
		name := fmt.Sprintf("while full %02d.bin", i)
		others[name] = c.putSafe(1, name, uint64(200+i), 12_000).sum
	}
	intact(0)
	c.boxes[0].Kill()
	c.start(0)
	refusal()
	c.wait("a small file is taken again", func(ctx context.Context) error {
		a, err := c.dav(ctx, 0, http.MethodPut, "small too.txt", strings.NewReader("eggs"))
		if err == nil && a.code == http.StatusInsufficientStorage { // until it has found its friends
			return errors.New(a.said)
		}
		if err != nil || a.kept() < 2 {
			t.Errorf("a small file after a start on the full disk: %v, kept %d, %v", a, a.kept(), err)
		}
		return nil
	})
	others["small too.txt"] = sumOf("eggs")
	intact(0)

	if err := os.Remove(foreign); err != nil {
		t.Fatal(err)
	}
	resize(1024)
	c.wait("there is room again", func(context.Context) error {
		out, err := rclone(slices.Clone(copyAll)...)
		if err != nil {
			err = fmt.Errorf("rclone: %w\n%s", err, boxproc.LastLines(out, 15))
		}
		return err
	})
	c.awaitSafe(0)
	for i := range c.boxes {
		for name, s := range sums {
			c.want(i, "films/"+name, s)
		}
		for name, s := range others {
			c.want(i, name, s)
		}
	}
}
