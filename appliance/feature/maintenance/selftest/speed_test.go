package selftest

import (
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/facts"
	"redhen/appliance/i18n"
)

// checkSpeed runs only the speed check with up to the given number of blocks, as if the disk had
// passed its own check.
func (b *fakeBox) checkSpeed(blocks int) Result {
	b.startProgram()
	b.tester.speedBlocks = blocks
	b.tester.diskVerified = true
	return b.tester.checkSpeed(b.t.Context())[0]
}

// In simulated time, hashing and encrypting take no time, which counts as one millisecond.
func TestCheckSpeed_ReportsWhatTheDiskTakes(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.disk = fakeDisk{blockTime: 60 * time.Millisecond, syncTime: 40 * time.Millisecond}
		r := b.checkSpeed(maxSpeedBlocks)
		want := []string{
			"SHA-256 on one core: 32 MiB at 33554.4 MB/s",
			"write with a sync after each MiB: 16 MiB at 10.5 MB/s", // half of the free space
			"download from the disk: 3 MiB at 1.0 MB/s",
			"download from memory: 3 MiB at 3145.7 MB/s",
		}
		if diff := cmp.Diff(want, r.Details[:len(r.Details)-1]); diff != "" {
			t.Errorf("details (-want +got):\n%s", diff)
		}
		const message = "The box checks files at 33554 MB/s, saves them at 10 MB/s and sends them at 1 MB/s."
		if got := r.Message(i18n.English()); got != message {
			t.Errorf("got %q", got)
		}
	})
}

func TestCheckSpeed_EndsSoonOnASlowCard(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.disk = fakeDisk{blockTime: 4 * time.Second, syncTime: time.Second}
		begin := time.Now()
		r := b.checkSpeed(4)
		if elapsed := time.Since(begin); r.Verdict != OK || elapsed != 6*time.Second {
			t.Errorf("after %s, want one block written and read: %+v", elapsed, r)
		}
	})
}

func TestCheckSpeed_ReportsHashingWhateverElseFails(t *testing.T) {
	for _, c := range []struct {
		name    string
		plant   func(*fakeBox)
		verdict Verdict
		key     string
	}{
		{"nearly full card", func(b *fakeBox) {
			b.freeBytes--
			b.disk.onSync = func() { b.t.Error("the check wrote to the card") }
		}, NotTried, "selftest.disk.full"},
		{"card fills up meanwhile", func(b *fakeBox) { b.disk.syncErr = syscall.ENOSPC }, NotTried, "selftest.disk.full"},
		{"write error", func(b *fakeBox) { b.disk.syncErr = syscall.EIO }, Problem, "selftest.disk.failed"},
		{"corrupt data", func(b *fakeBox) { b.disk.realBlocks = 1 }, Problem, "selftest.disk.corrupt"},
		{"no loopback interface", func(b *fakeBox) {
			b.connectToSelf = func() (_, _ net.Conn, err error) { return nil, nil, syscall.EADDRNOTAVAIL }
		}, NotTried, "selftest.speed.no-connection"},
		{"silent connection", func(b *fakeBox) {
			b.connectToSelf = func() (client, server net.Conn, err error) {
				client, _ = net.Pipe()
				server, _ = net.Pipe()
				return client, server, nil
			}
		}, NotTried, "selftest.speed.no-connection"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBox(t, "vm", func(b *fakeBox) {
				c.plant(b)
				r := b.checkSpeed(2)
				if r.Verdict != c.verdict || r.MessageKey != c.key || !strings.HasPrefix(r.Details[0], "SHA-256") {
					t.Errorf("got %+v, want %s with %s", r, c.verdict, c.key)
				}
			})
		})
	}
}

func TestCheckSpeed_UsesRealDiskAndLeavesNoFile(t *testing.T) {
	dir := t.TempDir()
	tester := New(Config{
		StateDir:      dir,
		FreeSpace:     func() (int64, error) { return facts.DiskFullBytes + 2*minTestBlocks*blockSize, nil },
		ConnectToSelf: ConnectOverLoopback,
	})
	tester.diskVerified = true
	r := tester.checkSpeed(t.Context())[0]
	details := strings.Join(r.Details, "\n")
	t.Log(details)
	want := regexp.MustCompile(`^(.+: [1-9]\d* MiB at [\d.]+ MB/s\n){4}cipher: TLS_(AES|CHACHA20)_\w+$`)
	if r.Verdict != OK || !want.MatchString(details) {
		t.Errorf("got %+v", r)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the directory has %v", left)
	}
}
