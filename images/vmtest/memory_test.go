//go:build night

package vmtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/images/layout"
)

// TestMemoryWithManySpaces has a box with half a gigabyte keep the spaces of a hundred
// people: a third of its memory stays free, while it writes as well.
func TestMemoryWithManySpaces(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	disk := fresh(t)
	crowd(t, disk, 100)
	c := Config{Board: layout.AMD64, Disk: disk, Dir: t.TempDir(), Direct: true, Memory: 512, Extra: []string{"-device", "virtio-balloon-pci,id=balloon"}}
	m := start(t, c)
	answers(t, m, "/healthz", "ok")
	t.Logf("a hundred spaces: %s", memory(t, m))
	for i := range 5 {
		write(t, m, noteName(i), largeText(i))
	}
	for i := range 5 {
		has(t, m, noteName(i), largeText(i))
	}
	after := memory(t, m)
	t.Logf("after 20 MiB were written and read: %s", after)
	if after.available < after.total/3 {
		t.Errorf("too little memory is left: %s", after)
	}
}

// crowd has a card be that of Anna's box, whose circle has so many people. They come to the
// image's own redhen, running on this computer: a hundred passwords take minutes where
// the processor is emulated.
func crowd(t *testing.T, disk string, people int) {
	t.Helper()
	begin, data := time.Now(), t.TempDir()
	state := filepath.Join(data, filepath.Base(layout.StateDir))
	redhen := func(input string, args ...string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), filepath.Join(tree(t, layout.AMD64), "user/redhen"), append([]string{"--state", state}, args...)...)
		c.Stdin = strings.NewReader(input + "\n")
		return c
	}
	box := redhen("", "run", "--http", "127.0.0.1:0", "--p2p", "0", "--listen", "127.0.0.1", "--no-lan", "--log", "warn")
	box.Cancel = func() error { return box.Process.Signal(os.Interrupt) }
	if err := box.Start(); err != nil {
		t.Fatal(err)
	}
	for end := begin.Add(patience); redhen("", "disk").Run() != nil && time.Now().Before(end); {
		time.Sleep(lookEvery)
	}
	must(t, redhen(password, "found", "--circle", "Hens", "--house", "Mill Lane", "--box", "mill", "--keeper", "anna"))
	for i := 1; i < people; i++ {
		must(t, redhen("a nest of straw", "account", "add", fmt.Sprint("hen", i)))
	}
	for spaces, end := 0, begin.Add(patience); spaces < people && time.Now().Before(end); time.Sleep(lookEvery) {
		begun, err := filepath.Glob(filepath.Join(state, "shards", "*.db"))
		if err != nil {
			t.Fatal(err)
		}
		spaces = len(begun) - 1 // the circle has one, too
	}
	if err := box.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := box.Wait(); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d people came in %.0f s", people, time.Since(begin).Seconds())
	f, err := os.OpenFile(disk, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	x, _, err := layout.Grow(f, cardSize)
	if err != nil {
		t.Fatal(err)
	}
	must(t, exec.Command("mke2fs", "-q", "-F", "-t", "ext4", "-b", "4096", "-d", data, "-E", fmt.Sprint("offset=", x.Start), disk, fmt.Sprint(x.Size/4096)))
}

// room is the memory of a machine as its own kernel counts it, in bytes.
type room struct{ total, available int64 }

func (r room) String() string {
	return fmt.Sprintf("%d MiB of %d MiB used, %d MiB to be had", (r.total-r.available)>>20, r.total>>20, r.available>>20)
}

// memory asks the machine's balloon.
func memory(t *testing.T, m *Machine) room {
	t.Helper()
	if _, err := m.Order("qom-set /machine/peripheral/balloon guest-stats-polling-interval 1"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(3 * time.Second) // in which the machine tells
	said, err := m.Order("qom-get /machine/peripheral/balloon guest-stats")
	if err != nil {
		t.Fatal(err)
	}
	number := func(name string) int64 {
		found := regexp.MustCompile(`"` + name + `": (\d+)`).FindStringSubmatch(said)
		if found == nil {
			t.Fatalf("the balloon does not tell %s: %s", name, said)
		}
		n, err := strconv.ParseInt(found[1], 10, 64)
		if err != nil {
			t.Fatalf("the balloon tells %s: %v", said, err)
		}
		return n
	}
	return room{total: number("stat-total-memory"), available: number("stat-available-memory")}
}
