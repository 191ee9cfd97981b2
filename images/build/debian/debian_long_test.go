//go:build long

package debian

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/provision/testtier"
)

// deb makes a package with a file.
func deb(t *testing.T, name, file, content string) string {
	t.Helper()
	testtier.Tool(t, "dpkg-deb")
	dir := t.TempDir()
	control := "Package: " + name + "\nVersion: 1\nArchitecture: amd64\nMaintainer: us <us@localhost>\nDescription: test\n"
	for path, text := range map[string]string{"DEBIAN/control": control, file: content} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, path), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	to := filepath.Join(t.TempDir(), name+".deb")
	if out, err := exec.Command("dpkg-deb", "--root-owner-group", "-b", dir, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return to
}

// What came is kept only as it was pinned, and nothing may be missing.
func TestKeepChecksWhatCame(t *testing.T) {
	path := deb(t, "hostapd", "usr/sbin/hostapd", "program")
	sum := sumOf(path)
	for _, c := range []struct {
		pins []Pin
		ok   bool
	}{
		{[]Pin{{Name: "hostapd", Version: "1", Sum: sum}}, true},
		{[]Pin{{Name: "hostapd"}}, true},
		{[]Pin{{Name: "hostapd", Version: "1", Sum: strings.Repeat("0", 64)}}, false},
		{[]Pin{{Name: "hostapd"}, {Name: "libc6"}}, false},
		{[]Pin{{Name: "libc6"}}, false},
	} {
		s := &Store{Dir: t.TempDir()}
		if err := s.open(); err != nil {
			t.Fatal(err)
		}
		from := t.TempDir()
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(from, "x.deb"), b, 0o644); err != nil {
			t.Fatal(err)
		}
		have := map[string]string{}
		if err := s.keep(t.Context(), from, c.pins, have); (err == nil) != c.ok {
			t.Errorf("%v: %v", c.pins, err)
		} else if c.ok && sumOf(have["hostapd"]) != sum {
			t.Errorf("kept %q", have)
		}
	}
}

func TestFilesOfAPackage(t *testing.T) {
	stage, tree := t.TempDir(), t.TempDir()
	if err := Unpack(t.Context(), deb(t, "hostapd", "usr/lib/x86_64-linux-gnu/libx.so.1", "library"), filepath.Join(stage, "hostapd")); err != nil {
		t.Fatal(err)
	}
	if err := (take{pkg: "hostapd", path: "usr/lib/%s/lib?.so.*"}).into(stage, tree, "x86_64-linux-gnu"); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(tree, "usr/lib/x86_64-linux-gnu/libx.so.1")); err != nil || string(b) != "library" {
		t.Errorf("%q, %v", b, err)
	}
	if err := (take{pkg: "hostapd", path: "usr/sbin/hostapd"}).into(stage, tree, ""); err == nil {
		t.Error("a file that a package does not have is not missed")
	}
}
