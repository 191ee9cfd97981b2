package kmsg

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// fakeDevice returns a read function that yields each step, a record or an error, and then EAGAIN.
// One record per read, EPIPE for overwritten records and EAGAIN at the end follow
// Documentation/ABI/testing/dev-kmsg of Linux.
func fakeDevice(steps ...any) func([]byte) (int, error) {
	return func(b []byte) (int, error) {
		if len(steps) == 0 {
			return -1, syscall.EAGAIN
		}
		step := steps[0]
		steps = steps[1:]
		if err, ok := step.(error); ok {
			return -1, err
		}
		return copy(b, step.(string)), nil
	}
}

func TestReadRecords_KeepsKernelMessagesAcrossOverruns(t *testing.T) {
	got, err := readRecords(fakeDevice(
		"6,1,1500000,-;usb 2-1: new device\n SUBSYSTEM=usb\n DEVICE=c189:129\n",
		syscall.EPIPE,
		"30,8,2000000,-;written by a program\n",
		"3,9,2000001,-,caller=T1;I/O error; dev sda\n",
	))
	want := []Record{{6, 1500 * time.Millisecond, "usb 2-1: new device"}, {3, 2000001 * time.Microsecond, "I/O error; dev sda"}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Fatalf("%v\n%s", err, diff)
	}
	if got := fmt.Sprint(Warnings(got, 5)); got != "[[    2.000001] I/O error; dev sda]" {
		t.Errorf("warnings: %s", got)
	}
	if _, err := readRecords(fakeDevice(syscall.EPERM)); !errors.Is(err, syscall.EPERM) {
		t.Errorf("a refused read returned %v", err)
	}
}

func TestReadRecords_KeepsNewestOfEndlessLog(t *testing.T) {
	n := 0
	got, err := readRecords(func(b []byte) (int, error) { n++; return copy(b, fmt.Sprintf("4,0,%d,-;x\n", n)), nil })
	if err != nil || len(got) != maxRecords {
		t.Fatalf("%d records, %v", len(got), err)
	}
	if last := Warnings(got, 1); len(last) != 1 || last[0].SinceBoot != time.Duration(n)*time.Microsecond {
		t.Errorf("the newest of %d warnings is %v", n, last)
	}
}

func TestAnonymize(t *testing.T) {
	for in, want := range map[string]string{
		"usb 1-1: SerialNumber: 4C53 0001":                     "usb 1-1: SerialNumber: (removed)",
		"eth0: duplicate 192.168.1.20 from b8:27:eb:12:34:56!": "eth0: duplicate (address) from (address)!",
		"IPv6: fe80::ba27:ebff:fe12:3456 detected":             "IPv6: (address) detected",
		"from 2001:db8:0:1:2:3:4:5 on enxb827eb123456":         "from (address) on (address)",
		"filesystem 0b5c3a1e-77aa-4c1d-9e0f-123456789abc r/w":  "filesystem (id) r/w",
		"naa.5000c500a1b2c3d4":                                 "naa.(id)",
		"sd 0:0:0:0: [sda] pci 0000:00:01.0 at 0xfe00b840":     "sd 0:0:0:0: [sda] pci 0000:00:01.0 at 0xfe00b840",
		"serial8250: too much work, Linux 6.12.47":             "serial8250: too much work, Linux 6.12.47",
	} {
		if got := Anonymize(in); got != want {
			t.Errorf("Anonymize(%q) = %q, want %q", in, got, want)
		}
	}
}

// The input has the format of ip_handle_martian_source in net/ipv4/route.c of Linux. Older kernels
// append the bytes as text.
func TestAnonymize_RemovesHexDump(t *testing.T) {
	const dump = "ll header: 00000000: ff ff ff ff ff ff b8 27 eb 12 34 56 08 00"
	for _, in := range []string{dump, dump + "        .......'..4V.."} {
		if got, want := Anonymize(in), "ll header: 00000000: (data)"; got != want {
			t.Errorf("Anonymize(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestNewAnonymizer_RemovesNamesAndAddresses(t *testing.T) {
	anonymize := NewAnonymizer([]string{"", "a", "Ed", "12", "Ed Lee", "Jörg", "Miller 10.0.0.1"})
	for in, want := range map[string]string{
		"from b8:27:eb:ed:34:56 and 203.0.113.12": "from (address) and (address)",
		"ed Ed ED, Ed Lee":                        "(removed) (removed) (removed), (removed)",
		`J\xc3\xb6rg opened /home/someone/x`:      "(removed) opened (removed)",
		"cannot join Miller 10.0.0.1":             "cannot join (removed)",
		"a read failed at sector 512":             "a read failed at sector 512",
	} {
		if got := anonymize(in); got != want {
			t.Errorf("anonymize(%q) = %q, want %q", in, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{"4,1,2,-;text\n A=b\n", "4,1;", ";", "4,1,99999999999999999999,-;x", "0,0,0;\x1b[2J\xff" + strings.Repeat("é", 400)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, record string) {
		r, _ := Parse(record)
		if r.Level > 7 || r.SinceBoot < 0 || len(r.Text) > maxTextBytes || strings.ContainsFunc(r.Text, func(c rune) bool { return c < ' ' || c > '~' }) {
			t.Errorf("%q parsed as %+v", record, r)
		}
	})
}
