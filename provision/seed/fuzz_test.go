package seed

import (
	"os"
	"path/filepath"
	"testing"
)

// fuzzParser checks that a parser does not panic, that it returns only valid fields, and that its
// seed can be stored and read back.
func fuzzParser(f *testing.F, file string, parse func([]byte) (Seed, []Problem)) {
	paths, _ := filepath.Glob("testdata/cards/*/" + file)
	for _, path := range paths {
		b, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, problems := parse(b)
		if len(problems) > maxProblems || len(s.Wifi) > MaxNetworks {
			t.Fatalf("%d problems, %d networks", len(problems), len(s.Wifi))
		}
		again, problems := ParseRedhenTOML(EncodeTOML(s))
		if !again.Equal(s) || len(problems) != 0 {
			t.Fatalf("stored\n%s\nread\n%s\n%v", EncodeTOML(s), EncodeTOML(again), problems)
		}
	})
}

func FuzzParseRedhen(f *testing.F) {
	f.Add(EncodeTOML(testGiftSeed(f)))
	fuzzParser(f, "redhen.toml", ParseRedhenTOML)
}
func FuzzParsePreseed(f *testing.F)       { fuzzParser(f, "rpi-preseed.toml", ParsePreseed) }
func FuzzParseNetworkConfig(f *testing.F) { fuzzParser(f, "network-config", ParseNetworkConfig) }
func FuzzParseUserData(f *testing.F)      { fuzzParser(f, "user-data", ParseUserData) }
func FuzzParseMetaData(f *testing.F)      { fuzzParser(f, "meta-data", ParseMetaData) }
func FuzzParseFirstRun(f *testing.F)      { fuzzParser(f, "firstrun.sh", ParseFirstRun) }
func FuzzParseWifiText(f *testing.F)      { fuzzParser(f, "redhen-wifi.txt", ParseWifiText) }
func FuzzParseResetText(f *testing.F)     { fuzzParser(f, "redhen-reset.txt", ParseResetText) }

func FuzzCmdlineCountry(f *testing.F) {
	f.Add([]byte("console=tty1 cfg80211.ieee80211_regdom=DE"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c := cmdlineCountry(b); c != "" && len(c) != 2 {
			t.Fatalf("got %q", c)
		}
	})
}

// FuzzImport checks that, whatever the card contains, a second import finds nothing new and returns
// the same seed.
func FuzzImport(f *testing.F) {
	f.Add(uint8(5), []byte("house = \"Mill\"\nbox = \"a\\tb\"\n"))
	f.Add(uint8(6), []byte("Upstairs\npassword\n"))
	f.Add(uint8(7), []byte(wipeMarker))
	f.Fuzz(func(t *testing.T, which uint8, b []byte) {
		m := newFakeDevice(map[string]string{knownFormats()[int(which)%len(knownFormats())].name: string(b)})
		first, err := Import(m, m)
		if err != nil {
			t.Fatal(err)
		}
		again, err := Import(m, m)
		if err != nil || len(again.NewFiles) != 0 || !again.Seed.Equal(first.Seed) {
			t.Fatalf("first\n%s\nthen\n%s\n%q, %v", EncodeTOML(first.Seed), EncodeTOML(again.Seed), again.NewFiles, err)
		}
	})
}

// FuzzReadManifest checks that every manifest that can be decoded can be encoded again, and then
// decodes to the same value.
func FuzzReadManifest(f *testing.F) {
	b, err := EncodeManifest(ImageInfo{Version: "1", URL: "file:///x.img.xz", Size: 2, DownloadSize: 1, SHA256: [32]byte{1}, DownloadSHA256: [32]byte{2}})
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
