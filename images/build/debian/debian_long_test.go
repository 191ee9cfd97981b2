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

// buildTestPackage builds a Debian package that contains one file, and returns its path.
func buildTestPackage(t *testing.T, name, file, content string) string {
	t.Helper()
	testtier.RequireTool(t, "dpkg-deb")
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

// A downloaded package is cached only if it matches its pin, and no requested package may be
// missing.
func TestVerifyAndCache_ChecksDownloadsAgainstPins(t *testing.T) {
	path := buildTestPackage(t, "hostapd", "usr/sbin/hostapd", "program")
	sum := hashFileHex(path)
	for _, c := range []struct {
		pins []Pin
		ok   bool
	}{
		{[]Pin{{Name: "hostapd", Version: "1", SHA256: sum}}, true},
		{[]Pin{{Name: "hostapd"}}, true},
		{[]Pin{{Name: "hostapd", Version: "1", SHA256: strings.Repeat("0", 64)}}, false},
		{[]Pin{{Name: "hostapd"}, {Name: "libc6"}}, false},
		{[]Pin{{Name: "libc6"}}, false},
	} {
		s := &PackageStore{CacheDir: t.TempDir()}
		if err := s.initCache(); err != nil {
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
		cached := map[string]string{}
		if err := s.verifyAndCache(t.Context(), from, c.pins, cached); (err == nil) != c.ok {
			t.Errorf("%v: %v", c.pins, err)
		} else if c.ok && hashFileHex(cached["hostapd"]) != sum {
			t.Errorf("kept %q", cached)
		}
	}
}

func TestPackageFile_CopiesMatchingFiles(t *testing.T) {
	stage, tree := t.TempDir(), t.TempDir()
	if err := Unpack(t.Context(), buildTestPackage(t, "hostapd", "usr/lib/x86_64-linux-gnu/libx.so.1", "library"), filepath.Join(stage, "hostapd")); err != nil {
		t.Fatal(err)
	}
	if err := (packageFile{pkg: "hostapd", path: "usr/lib/%s/lib?.so.*"}).copyInto(stage, tree, "x86_64-linux-gnu"); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(tree, "usr/lib/x86_64-linux-gnu/libx.so.1")); err != nil || string(b) != "library" {
		t.Errorf("%q, %v", b, err)
	}
	if err := (packageFile{pkg: "hostapd", path: "usr/sbin/hostapd"}).copyInto(stage, tree, ""); err == nil {
		t.Error("a file that a package does not have is not missed")
	}
}
