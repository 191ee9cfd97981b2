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

// mountSmallDisk mounts a tmpfs of the given size in MiB at dir. It returns a function that resizes
// the tmpfs.
func mountSmallDisk(t testing.TB, dir string, mib int) (resize func(mib int)) {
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

// fillDisk writes a file that is unrelated to the box until the disk has no free space at all. It
// returns the file's path.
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
		if !isDiskFull(err) {
			t.Fatal(err)
		}
		err = nil
	}
	return file
}

func isDiskFull(err error) bool {
	e, ok := err.(*os.PathError)
	return ok && e.Err == syscall.ENOSPC
}

// TestFullDisk_LosesNoAcknowledgedWrite has rclone fill the small disk of a box. The remaining data
// goes to the houses with free space, the user is informed, and data that fits nowhere is rejected.
// Without a single free byte, the box must still serve its pages, accept small files and restart.
// After the disk has grown, everything works again and no acknowledged write is lost.
func TestFullDisk_LosesNoAcknowledgedWrite(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	smallDir := filepath.Join(dir, "box-1")
	resize := mountSmallDisk(t, smallDir, 176)
	mountSmallDisk(t, filepath.Join(dir, "box-2"), 384)
	mountSmallDisk(t, filepath.Join(dir, "box-3"), 384)
	c := startUnclaimedBoxes(t, dir, 3)
	c.bootstrap()
	c.waitUntilReplicated(0)

	const files, size = 40, 3 << 20
	sourceDir := t.TempDir()
	sums := map[string]fileHash{}
	for i := range files {
		src, name := newSeededReader(uint64(i), size), fmt.Sprintf("film %02d.mkv", i)
		b, err := io.ReadAll(src)
		if err != nil {
			t.Fatal(err)
		}
		sums[name] = src.hash()
		if err := os.WriteFile(filepath.Join(sourceDir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	rclone := c.rcloneRunner(t, 0)
	copyAll := []string{"copy", "-v", "--retries", "1", "--low-level-retries", "1", "--transfers", "2", sourceDir, "box:films"}
	out, err := rclone(slices.Clone(copyAll)...)
	confirmed := regexp.MustCompile(`(?m)(film \d+\.mkv): Copied`).FindAllStringSubmatch(out, -1)
	if err != nil || len(confirmed) != files {
		t.Fatalf("rclone saved %d of %d files: %v\n%s", len(confirmed), files, err, boxproc.LastLines(out, 25))
	}
	wantIntact := func(at int) {
		t.Helper()
		for _, m := range confirmed {
			c.wantFile(at, "films/"+m[1], sums[m[1]])
		}
	}
	wantIntact(0)
	c.waitForStatus(0, "the writes are committed", func(r status.Report) bool { // a full box never settles
		return !slices.ContainsFunc(r.Spaces, func(s status.Space) bool { return s.UnreplicatedWrites > 0 })
	})
	c.waitUntilSettled(1)
	wantIntact(1)

	wantRejection := func() {
		t.Helper()
		a, err := c.davRequest(c.ctx, 0, http.MethodPut, "refused.bin", newSeededReader(9, 100_000), "X-Expected-Entity-Length", fmt.Sprint(int64(10e9)))
		if err != nil || a.statusCode != http.StatusInsufficientStorage || !strings.Contains(a.body, "There isn’t enough space. Nothing was changed or lost.") {
			t.Errorf("what fits nowhere: %v, %v", a, err)
		}
		// Poll until the status summary says that the disk is full. Right after a restart, the
		// summary says instead that the box has not yet heard from all houses.
		c.waitForStatus(0, "the disk is full", func(r status.Report) bool {
			return strings.Contains(r.SummaryText, "Storage in this house is full.") &&
				slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == status.CodeDiskFull })
		})
		output := c.statusOutput(0)
		if !strings.Contains(output, "Hen is full, with") || !strings.Contains(output, "as long as enough other houses have space") {
			t.Errorf("redhen status says:\n%s", output)
		}
	}
	wantRejection()
	huge := filepath.Join(t.TempDir(), "huge.mkv")
	if err := errors.Join(os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 300<<20)); err != nil { // a sparse file
		t.Fatal(err)
	}
	out, err = rclone("copy", "--retries", "1", "--low-level-retries", "1", huge, "box:films")
	if err == nil || !strings.Contains(out, "507") || !strings.Contains(out, "There isn’t enough space.") {
		t.Errorf("rclone with what fits nowhere: %v\n%s", err, boxproc.LastLines(out, 15))
	}
	t.Logf("redhen status says:\n%s", c.statusOutput(0))
	c.putDurable(1, "at another house.bin", 100, 2<<20)

	fillerFile := fillDisk(t, smallDir)
	wantRejection()
	others := map[string]fileHash{"small.txt": c.putDurable(0, "small.txt", 10, 10).hash}
	for i := range 30 {
		name := fmt.Sprintf("while full %02d.bin", i)
		others[name] = c.putDurable(1, name, uint64(200+i), 12_000).hash
	}
	wantIntact(0)
	c.boxes[0].Kill()
	c.restartBox(0)
	wantRejection()
	c.eventually("a small file is taken again", func(ctx context.Context) error {
		a, err := c.davRequest(ctx, 0, http.MethodPut, "small too.txt", strings.NewReader("eggs"))
		if err == nil && a.statusCode == http.StatusInsufficientStorage { // retry, because the full box rejects writes until it has reconnected to its peers
			return errors.New(a.body)
		}
		if err != nil || a.copies() < 2 {
			t.Errorf("a small file after a start on the full disk: %v, kept %d, %v", a, a.copies(), err)
		}
		return nil
	})
	others["small too.txt"] = hashString("eggs")
	wantIntact(0)

	if err := os.Remove(fillerFile); err != nil {
		t.Fatal(err)
	}
	resize(1024)
	c.eventually("there is room again", func(context.Context) error {
		out, err := rclone(slices.Clone(copyAll)...)
		if err != nil {
			err = fmt.Errorf("rclone: %w\n%s", err, boxproc.LastLines(out, 15))
		}
		return err
	})
	c.waitUntilReplicated(0)
	for i := range c.boxes {
		for name, s := range sums {
			c.wantFile(i, "films/"+name, s)
		}
		for name, s := range others {
			c.wantFile(i, name, s)
		}
	}
}

// setFreeInodes changes the inode limit of the tmpfs at dir so that the given number is free.
func setFreeInodes(t testing.TB, dir string, free uint64) {
	t.Helper()
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, fmt.Sprint("nr_inodes=", st.Files-st.Ffree+free)); err != nil {
		t.Fatal(err)
	}
}

// TestFullDisk_OutOfInodes uploads files to a single box until its mostly empty disk runs out of
// inodes. The box must reject the upload, name the cause in its status, restart with all
// acknowledged files, and accept files again when inodes are free.
func TestFullDisk_OutOfInodes(t *testing.T) {
	t.Parallel()
	const otherFiles, freeInodes, size = 3000, 160, 20_000 // a file above 16 KiB needs an inode
	dir := t.TempDir()
	disk := filepath.Join(dir, "box-1")
	mountSmallDisk(t, disk, 1024)
	c := startUnclaimedBoxes(t, dir, 1)
	c.bootstrap()
	for range otherFiles { // the box reserves a share of all inodes
		if _, err := os.MkdirTemp(disk, "something else"); err != nil {
			t.Fatal(err)
		}
	}
	acknowledged := map[string]fileHash{}
	var last davResponse
	upload := func(ctx context.Context) (err error) {
		name, content := fmt.Sprint("photo ", len(acknowledged)), newSeededReader(uint64(len(acknowledged)), size)
		if last, err = c.davRequest(ctx, 0, http.MethodPut, name, content); err != nil || last.statusCode/100 != 2 {
			return fmt.Errorf("PUT %s: %v, %v", name, last, err)
		}
		acknowledged[name] = content.hash()
		return nil
	}
	c.eventually("the box accepts files", upload)

	setFreeInodes(t, disk, freeInodes)
	var err error
	for err == nil && len(acknowledged) <= 2*freeInodes {
		err = upload(c.ctx)
	}
	if last.statusCode != http.StatusInsufficientStorage || !strings.Contains(last.body, "Nothing was changed or lost.") {
		t.Fatalf("after %d files: error %v, want status 507 with an explanation", len(acknowledged), err)
	}
	var st syscall.Statfs_t
	if err := syscall.Statfs(disk, &st); err != nil || st.Ffree < st.Files/100 { // half of the reserve
		t.Errorf("uploads have left %d of %d inodes for the box's own files (%v)", st.Ffree, st.Files, err)
	}
	c.boxes[0].Kill()
	c.restartBox(0)
	c.waitForStatus(0, "the disk is out of inodes", func(r status.Report) bool {
		return slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == status.CodeInodesExhausted })
	})
	for name, hash := range acknowledged {
		c.wantFile(0, name, hash)
	}

	setFreeInodes(t, disk, otherFiles)
	c.eventually("the box accepts files again", upload)
}
