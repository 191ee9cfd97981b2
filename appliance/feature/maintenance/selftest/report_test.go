package selftest

import (
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/i18n"
	"redhen/board"
	"redhen/board/boardtest"
	"redhen/board/disk"
	"redhen/board/kmsg"
)

func TestReport_HasNoPersonalData(t *testing.T) {
	withBox(t, "pi5", func(b *fakeBox) {
		b.plugInCable("1000")
		b.disk.syncErr = &fs.PathError{Op: "sync", Path: "/home/clara/.redhen/selftest-1", Err: syscall.EIO}
		b.set("proc/self/mountinfo", "1 1 259:1 /clara / rw - ext4 /dev/mapper/clara rw,user=clara\n2 1 0:9 / /media/clara rw - nfs 192.168.7.3:/x rw\n")
		b.set("sys/devices/platform/axi/1000110000.pcie/pci0001:00/0001:00:00.0/0001:01:00.0/nvme/nvme0/nvme0n1/nvme0n1p1/uevent", "PARTNAME=clara\nPARTUUID=7a3f09c1-01\n")
		for _, text := range []string{
			"usb 2-1: SerialNumber: ZX81SPECTRUM", "IPv4: martian source 192.168.7.3 from 2001:db8::17", "brcmfmac: deauth from b8:27:eb:12:34:56 in Henhouse",
			`FAT-fs (sda1): label ANNA LEE anna M\xc3\xbchlweg`, "nvme0: reset of 22400X801234", "audit: cannot open /home/clara/diary",
		} {
			b.kernelLog = append(b.kernelLog, kmsg.Record{Level: kmsg.LevelWarning, Text: text})
		}
		r := b.runTest(false)
		state, _ := os.ReadFile(b.tester.statePath())
		all := strings.ToLower(r.Text() + b.cardFile("redhen-report.txt") + string(state))
		for private := range strings.FieldsSeq(`clara anna lee hlweg henhouse zx81 192.168 2001:db8 b8:27 0242ac110002 7a3f09c1 22400x801234 4f6b8a0c2e1d3b59 51627384`) {
			if strings.Contains(all, private) {
				t.Errorf("the report contains %q", private)
			}
		}
		for _, useful := range []string{"Raspberry Pi 5 Model B", "input/output error", "martian source", "nvme0: reset of (removed)", "1000 Mbit/s", "WD Green"} {
			if !strings.Contains(r.Text(), useful) {
				t.Errorf("the report lacks %q", useful)
			}
		}
		if len(r.KernelWarnings) != len(b.kernelLog) {
			t.Errorf("kernel warnings: %q", r.KernelWarnings)
		}
	})
}

// The end of a report must work as a fixture that gives the same readings, without serial numbers.
func TestReport_EndsWithFixtureOfTheBoard(t *testing.T) {
	for _, name := range boardtest.BoardNames() {
		original := boardtest.NewFS(name)
		text := Report{SystemFiles: New(Config{StateDir: "/perm/redhen", MachineFS: original}).captureSystemFiles()}.Text()
		captured, err := boardtest.Parse(text[strings.Index(text, systemFilesHeading):])
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		want := board.Read(original)
		want.Serial = ""
		for i := range want.Disks {
			want.Disks[i].Serial = ""
		}
		if diff := cmp.Diff(want, board.Read(captured)); diff != "" {
			t.Errorf("%s (-original +captured):\n%s", name, diff)
		}
		wantVolume, _ := disk.VolumeOf(original, "/perm/redhen")
		gotVolume, _ := disk.VolumeOf(captured, "/perm/redhen")
		wantVolume.Disk.Serial = ""
		if diff := cmp.Diff(wantVolume, gotVolume); diff != "" {
			t.Errorf("%s, data volume (-original +captured):\n%s", name, diff)
		}
	}
}

// The paths follow Documentation/ABI/stable/sysfs-bus-usb of Linux.
func TestDescribeDisk_NamesUSBAdapter(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		const adapter = "sys/devices/usb2/2-1/"
		b.link("sys/block/sda", "../devices/usb2/2-1/2-1:1.0/host0/target0:0:0/0:0:0:0/block/sda")
		b.link(adapter+"2-1:1.0/driver", "../../../../bus/usb/drivers/uas")
		for name, content := range map[string]string{"idVendor": "152d", "idProduct": "0578", "speed": "5000"} {
			b.set(adapter+name, content+"\n")
		}
		if got := describeDisk(b.files, disk.Volume{Disk: disk.Disk{Name: "sda"}}); got[len(got)-1] != "USB adapter 152d:0578 (uas) at 5000 Mbit/s" {
			t.Errorf("got %q", got)
		}
	})
}

func FuzzParseState(f *testing.F) {
	f.Add([]byte(`{"started":"2026-01-01T00:00:00Z","step":"trial","results":[{"part":"disk","verdict":"ok","message":"selftest.disk.ok","args":["speed"]}]}`))
	f.Add([]byte(`{"step":"trial"}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := parseState(b)
		if s.Step != "" && s.StartedAt.IsZero() {
			t.Error("a test that never started is in progress")
		}
		_, _ = s.Text(), s.Summary(i18n.English())
	})
}
