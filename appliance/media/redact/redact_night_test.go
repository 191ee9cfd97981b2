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

var cameraDir = flag.String("cameras", "", "a folder with files of real cameras, which exiftool and ffmpeg check besides those of testdata")

// TestRedact_VerifiedByExiftoolAndFFmpeg checks redacted files with independent tools. Exiftool
// must find no location or identity tags, and ffmpeg must decode the same frames as before.
func TestRedact_VerifiedByExiftoolAndFFmpeg(t *testing.T) {
	testtier.RequireTool(t, "exiftool")
	testtier.RequireTool(t, "ffmpeg")
	all := loadSamples(t)
	var names []string
	if *cameraDir != "" {
		names, _ = filepath.Glob(filepath.Join(*cameraDir, "*"))
	}
	for _, name := range names {
		all[filepath.Base(name)], _ = os.ReadFile(name)
	}
	before, after := t.TempDir(), t.TempDir()
	var refused []string
	for name, file := range all {
		out, err := RedactBytes(file)
		if err != nil {
			refused = append(refused, name)
			continue
		}
		if err := errors.Join(os.WriteFile(filepath.Join(before, name), file, 0o600), os.WriteFile(filepath.Join(after, name), out, 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, _, decodeErr := image.DecodeConfig(bytes.NewReader(file)); decodeErr != nil && decodedMediaHash(after, name) != decodedMediaHash(before, name) {
			t.Errorf("%s plays otherwise", name)
		}
	}
	slices.Sort(refused)
	t.Logf("%d of %d refused: %v", len(refused), len(all), refused)
	privateTags := regexp.MustCompile(`(?im)^\S*(GPS|Location|City|Country|Serial|Owner|Artist|Creator\s|By-line|Comment)[^:\n]*: \S.*$`)
	found := func(dir string) []string {
		output, _ := exec.Command("exiftool", "-a", "-u", "-ee", "-s", "--ICC_Profile:all", "-ext", "*", dir).Output()
		return privateTags.FindAllString(string(output), -1)
	}
	tagsBefore, tagsAfter := found(before), found(after)
	if t.Logf("exiftool found %d telling tags before", len(tagsBefore)); len(tagsBefore) == 0 || len(tagsAfter) > 0 {
		t.Errorf("and afterwards:\n%s", strings.Join(tagsAfter, "\n"))
	}
}

// decodedMediaHash returns a hash of all video frames and audio that ffmpeg decodes from the file.
func decodedMediaHash(dir, name string) string {
	out, _ := exec.Command("ffmpeg", "-v", "quiet", "-i", filepath.Join(dir, name), "-map", "0:V?", "-map", "0:a?", "-f", "md5", "-").Output()
	return string(out)
}
