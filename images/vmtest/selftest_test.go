//go:build night

package vmtest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/images/disk/card"
	"redhen/images/layout"
)

// TestSelfTest_FullTestOfHealthyBox starts the full test on the page. The box must boot the second
// slot, go back, boot and keep it, and be reset by its watchdog, without losing a file.
func TestSelfTest_FullTestOfHealthyBox(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	c, m := startClaimedBox(t, Config{})
	putFile(t, m, "before.txt", "kept")
	anna := newUser(t, m, "anna", testPassword).logIn()
	anna.submitForm("/box/selftest", url.Values{"kind": {"full"}})
	report := waitForCardReport(t, m, c.DiskImagePath, "The test found")
	checkReportLines(t, report,
		"OK Computer", "Not tried Wi-Fi", "OK Storage", "OK Saving speed", "OK File speed",
		"Not tried Power supply", "Not tried Temperature", "OK Update rollback", "OK Automatic restart",
		"Problem Network: The box is on your network but can’t reach the internet", "Not tried Clock", // the machine has no internet
		"/sys_vendor: QEMU", "/size: 4194304")
	if a, b := bootCount(m, layout.SlotA), bootCount(m, layout.SlotB); a != 2 || b != 3 {
		t.Errorf("slot a booted %d times and slot b %d times, want 2 and 3", a, b)
	}
	if private := regexp.MustCompile(`(?i)\b(anna|hens|mill)\b|10\.0\.2\.|52:54:00`).FindString(report); private != "" {
		t.Errorf("the report contains %q", private)
	}
	waitForPage(t, m, "/healthz", "ok")
	checkFile(t, m, "before.txt", "kept")
	if page := anna.openPage("/box/selftest"); !strings.Contains(page, "undid one test update and kept another") {
		t.Errorf("the page says: %.1000s", visibleText(page))
	}
	if text, _ := anna.sendAPIRequest(http.MethodGet, "/v1/update", nil); strings.Contains(text, "trial") {
		t.Errorf("the box is still on trial: %s", text)
	}
}

// TestSelfTest_FindsFaultsWithoutNetwork requests the test with a file on the card of a box that has
// no keeper. The box has one fault in every part that QEMU emulates.
func TestSelfTest_FindsFaultsWithoutNetwork(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	disk, dir := newFlashedCard(t), t.TempDir()
	editBootPartition(t, disk, func(fat *card.FATPartition) error { return fat.WriteFile("redhen-test.txt", []byte("\r\n")) })
	// QEMU's blkdebug driver fails every write to one sector in the middle of the second slot.
	rules, slotB := filepath.Join(dir, "blkdebug.conf"), layout.PartitionExtent(layout.RootBPartitionNumber)
	rule := fmt.Sprintf("[inject-error]\nevent = \"write_aio\"\niotype = \"write\"\nerrno = \"5\"\nsector = \"%d\"\n", (slotB.Start+layout.RootPartitionSize/2)/layout.SectorSize)
	if err := os.WriteFile(rules, []byte(rule), 0o600); err != nil {
		t.Fatal(err)
	}
	m := startMachine(t, Config{Board: layout.AMD64, Dir: dir, DiskImagePath: "blkdebug:" + rules + ":" + disk, MemoryMiB: 384, ExtraQEMUArgs: unsetClockArgs})
	monitor := func(command string) {
		if output, err := m.RunMonitorCommand(command); err != nil || strings.Contains(output, "rror") {
			t.Fatalf("%s: %v %s", command, err, output)
		}
	}
	monitor("set_link net off")
	monitor("watchdog_action none")
	waitForCardReport(t, m, disk, "Checking: Network") // which waits 30 seconds for an address
	monitor("block_set_io_throttle virtio0 0 0 1000000 0 0 6")
	waitForCardReport(t, m, disk, "Temperature:")
	monitor("block_set_io_throttle virtio0 0 0 0 0 0 0")
	checkReportLines(t, waitForCardReport(t, m, disk, "The test found"),
		"The test found 7 problems", "Problem Computer: The box has only", "Problem Network: The box isn’t connected",
		"Problem Clock: The clock shows the year 2001", "Problem Storage: The SD card or disk writes less", "Problem Saving speed",
		"Problem Update rollback: A test update couldn’t be written", "Problem Automatic restart: The hardware watchdog didn’t",
		"I/O error, dev vda")
	if a, b := bootCount(m, layout.SlotA), bootCount(m, layout.SlotB); a != 1 || b != 0 {
		t.Errorf("slot a booted %d times and slot b %d times, want 1 and 0", a, b)
	}
	if readCardFile(disk, "redhen-test.txt") != "" {
		t.Error("the request is still on the card")
	}
}

// readCardFile returns a file from the boot partition of a card. It returns "" after any error,
// because a running machine may be writing to the partition.
func readCardFile(disk, name string) string {
	f, err := os.Open(disk)
	if err != nil {
		return ""
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		return ""
	}
	b, _ := fat.ReadFile(name)
	return string(b)
}

// waitForCardReport waits until the report on the card contains text, and returns the report. It
// fails if the report does not change for stepTimeout.
func waitForCardReport(t *testing.T, m *Machine, disk, text string) (report string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stalled := time.AfterFunc(stepTimeout, cancel)
	defer stalled.Stop()
	err := m.WaitUntil(ctx, func() bool {
		time.Sleep(time.Second)
		previous := report
		if now := strings.TrimSpace(readCardFile(disk, "redhen-report.txt")); now != "" && now != report {
			report = now
			stalled.Reset(stepTimeout)
		}
		return report == previous && strings.Contains(report, text) // two equal readings are not torn
	})
	if err != nil {
		t.Fatalf("wait for %q on the card: %v\n%s", text, err, report)
	}
	return report
}

// checkReportLines checks that the report contains each text, whatever the spacing.
func checkReportLines(t *testing.T, report string, texts ...string) {
	t.Helper()
	t.Logf("the card has:\n%s", report)
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(report), " "), text) {
			t.Errorf("the report lacks %q", text)
		}
	}
}
