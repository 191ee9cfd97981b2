package photometa

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// Immich reads and edits sidecars with exiftool.
func TestSidecar_IsReadByExiftool(t *testing.T) {
	testtier.LongOnly(t)
	exiftool, file, a := testtier.RequireTool(t, "exiftool"), filepath.Join(t.TempDir(), "a.jpg.xmp"), fullAnnotations()
	for user, tags := range map[string][]any{"": nil, editorSidecar: {"Birds/Hens"}} {
		testkit.Must(t, os.WriteFile(file, a.Sidecar(6, strings.NewReader(user)), 0o644))
		out, err := exec.Command(exiftool, "-json", "-n", "-validate", "-warning", "-XMP:all", file).Output()
		var got []map[string]any
		if err != nil || json.Unmarshal(out, &got) != nil {
			t.Fatalf("%v: %s", err, out)
		}
		for name, want := range map[string]any{
			"Warning": nil, "Description": a.Caption, "ImageDescription": a.Caption, "DateTimeOriginal": "1957:06:01 14:30:05", "Rating": 5.0, "Orientation": 3.0,
			"GPSLatitude": a.Location.Latitude, "GPSLongitude": a.Location.Longitude, "TagsList": append(tags, "Hidden", "Albums/2023-24", "Albums/R&D"), "Visibility": "hidden",
		} {
			if !cmp.Equal(got[0][name], want, cmpopts.EquateApprox(0, 1e-7)) {
				t.Errorf("%s is %v, want %v", name, got[0][name], want)
			}
		}
	}
	if out, err := exec.Command(exiftool, "-Description=edited", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	text, err := os.ReadFile(file)
	if got := ReadAnnotations(bytes.NewReader(text)); err != nil || got.IsUnchanged || got.Caption != "edited" || got.Visibility != Hidden || !got.TakenAt.Equal(a.TakenAt) {
		t.Errorf("after an edit: %+v, %v", got, err)
	}
}
