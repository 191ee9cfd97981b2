//go:build night

package redact

import (
	"bytes"
	"errors"
	"flag"
	"image"
	_ "image/gif"
	_ "image/jpeg"
	_ "image/png"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	_ "golang.org/x/image/bmp"
	_ "golang.org/x/image/tiff"
	_ "golang.org/x/image/webp"

	"redhen/provision/testtier"
)

var cameras = flag.String("cameras", "", "a folder with files of real cameras, which exiftool and ffmpeg check besides those of testdata")

// TestOthersJudge has exiftool look for places in what goes out, and ffmpeg play it.
func TestOthersJudge(t *testing.T) {
	testtier.Tool(t, "exiftool")
	testtier.Tool(t, "ffmpeg")
	all := samples(t)
	var names []string
	if *cameras != "" {
		names, _ = filepath.Glob(filepath.Join(*cameras, "*"))
	}
	for _, name := range names {
		all[filepath.Base(name)], _ = os.ReadFile(name)
	}
	before, after := t.TempDir(), t.TempDir()
	var refused []string
	for name, file := range all {
		out, err := Bytes(file)
		if err != nil {
			refused = append(refused, name)
			continue
		}
		if err := errors.Join(os.WriteFile(filepath.Join(before, name), file, 0o600), os.WriteFile(filepath.Join(after, name), out, 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, _, still := image.DecodeConfig(bytes.NewReader(file)); still != nil && plays(after, name) != plays(before, name) {
			t.Errorf("%s plays otherwise", name)
		}
	}
	slices.Sort(refused)
	t.Logf("%d of %d refused: %v", len(refused), len(all), refused)
	telling := regexp.MustCompile(`(?im)^\S*(GPS|Location|City|Country|Serial|Owner|Artist|Creator\s|By-line|Comment)[^:\n]*: \S.*$`)
	found := func(dir string) []string {
		said, _ := exec.Command("exiftool", "-a", "-u", "-ee", "-s", "--ICC_Profile:all", "-ext", "*", dir).Output()
		return telling.FindAllString(string(said), -1)
	}
	was, is := found(before), found(after)
	if t.Logf("exiftool found %d telling tags before", len(was)); len(was) == 0 || len(is) > 0 {
		t.Errorf("and afterwards:\n%s", strings.Join(is, "\n"))
	}
}

// plays returns the hash of all frames and sound.
func plays(dir, name string) string {
	out, _ := exec.Command("ffmpeg", "-v", "quiet", "-i", filepath.Join(dir, name), "-map", "0:V?", "-map", "0:a?", "-f", "md5", "-").Output()
	return string(out)
}
