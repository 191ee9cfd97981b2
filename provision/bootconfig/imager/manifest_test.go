package imager

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestManifest_EncodesAndDecodes(t *testing.T) {
	img := ImageInfo{
		Version: "1.2", HouseName: "Mill Lane", URL: "https://example.org/redhen.img.xz", UncompressedSize: 10, SHA256: [32]byte{1}, DownloadSize: 5,
		DownloadSHA256: [32]byte{2}, ReleasedAt: time.Date(2026, 11, 3, 0, 0, 0, 0, time.UTC),
	}
	b, err := EncodeManifest(img)
	if err != nil {
		t.Fatal(err)
	}
	var m struct {
		Imager struct{ Devices []struct{ Tags []string } }
		List   []map[string]any `json:"os_list"`
	}
	if err := json.Unmarshal(b, &m); err != nil || len(m.List) != 1 || len(m.Imager.Devices) != 4 {
		t.Fatalf("%v: %s", err, b)
	}
	for _, key := range []string{ // Imager's schema requires these, as well as init_format and devices
		"name", "description", "icon", "url", "extract_size", "extract_sha256", "image_download_size", "release_date", "devices",
	} {
		if _, ok := m.List[0][key]; !ok {
			t.Errorf("no %s", key)
		}
	}
	if m.List[0]["init_format"] != "cloudinit" || m.List[0]["release_date"] != "2026-11-03" {
		t.Errorf("got %v", m.List[0])
	}
	for _, bad := range []func(*ImageInfo){func(i *ImageInfo) { i.URL = "javascript:x" }, func(i *ImageInfo) { i.UncompressedSize = 0 }, func(i *ImageInfo) { i.SHA256 = [32]byte{} }} {
		broken := img
		bad(&broken)
		if _, err := EncodeManifest(broken); err == nil {
			t.Errorf("accepted: %+v", broken)
		}
	}
	read, err := DecodeManifest(b)
	if want := img; err != nil || read.URL != want.URL || read.SHA256 != want.SHA256 || read.DownloadSHA256 != want.DownloadSHA256 || read.UncompressedSize != want.UncompressedSize || read.Version != want.Version {
		t.Errorf("read again: %+v, %v", read, err)
	}
	for _, bad := range []string{"", "[]", `{"os_list":[]}`, strings.Replace(string(b), "Version ", "", 1), strings.Replace(string(b), "https:", "ftp:", 1)} {
		if _, err := DecodeManifest([]byte(bad)); err == nil {
			t.Errorf("%.40q is taken", bad)
		}
	}
}

// FuzzReadManifest checks that every manifest that can be decoded can be encoded again, and then
// decodes to the same value.
func FuzzReadManifest(f *testing.F) {
	b, err := EncodeManifest(ImageInfo{Version: "1", URL: "file:///x.img.xz", UncompressedSize: 2, DownloadSize: 1, SHA256: [32]byte{1}, DownloadSHA256: [32]byte{2}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		img, err := DecodeManifest(b)
		if err != nil {
			return
		}
		again, err := EncodeManifest(img)
		if err != nil {
			t.Fatal(err)
		}
		if same, err := DecodeManifest(again); err != nil || same != img {
			t.Errorf("%+v, then %+v, %v", img, same, err)
		}
	})
}
