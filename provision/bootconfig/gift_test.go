package bootconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"
)

// largestGift returns settings with more and longer directory nodes than a file may hold.
func largestGift(t testing.TB) Settings {
	s := testGiftSettings(t)
	s.GiftHints = GiftHints{RecipientName: `Clara "李" Weiß`, InviterAddress: "anna.example.org:4717", DirectoryNodes: []string{"two\nlines", strings.Repeat("x", 300)}}
	for i := range MaxDirectoryNodes + 50 {
		s.GiftHints.DirectoryNodes = append(s.GiftHints.DirectoryNodes, fmt.Sprintf("ipfs /ip4/203.0.113.7/udp/4001/p2p/%0165d", i))
	}
	return s
}

func TestGiftHints_SurviveEncodingWithinLimits(t *testing.T) {
	want := largestGift(t)
	file := EncodeTOML(want)
	want.GiftHints.DirectoryNodes = want.GiftHints.DirectoryNodes[2 : 2+MaxDirectoryNodes]
	for _, content := range []string{string(file), strings.ReplaceAll(string(file), "\n", "\r\n")} {
		if got, problems := ParseRedhenTOML([]byte(content)); !got.Equal(want) || len(problems) > 0 {
			t.Errorf("%d bytes: got %d nodes for %q, problems %v", len(content), len(got.GiftHints.DirectoryNodes), got.GiftHints.RecipientName, problems)
		}
	}
	if wiped := string(wipedFileContent(want)); strings.Contains(wiped, "example.org") || strings.Contains(wiped, "directory_node") {
		t.Errorf("the wiped card still leads to the giver:\n%s", wiped)
	}
}

// A release without hints must see the same settings, so the hints may add only comments.
func TestGiftHints_AreCommentsToOlderReleases(t *testing.T) {
	added, ok := strings.CutPrefix(string(EncodeTOML(largestGift(t))), string(EncodeTOML(testGiftSettings(t))))
	var keys map[string]any
	if err := toml.Unmarshal([]byte(added), &keys); !ok || added == "" || err != nil || len(keys) > 0 {
		t.Errorf("appended %t, keys %v, %v", ok, keys, err)
	}
}

func TestGiftHints_BelongToTheirTicket(t *testing.T) {
	old := largestGift(t)
	if got := (Settings{WifiCountry: "GB"}).MergeOver(old); !got.GiftHints.equal(old.GiftHints) {
		t.Error("a Wi-Fi file removes the hints")
	}
	if got := testGiftSettings(t).MergeOver(old); !got.GiftHints.equal(GiftHints{}) {
		t.Error("another gift inherits the hints")
	}
}

func FuzzGiftHints(f *testing.F) {
	f.Add([]byte("#+ recipient = Clara\n#+inviter_address=\"[2001:db8::7]:4717\"\n#+ directory_node = 'a b'\n#+ later = 1"))
	f.Add([]byte("#+ recipient = " + strings.Repeat("{a=", 20000)))
	f.Add([]byte(`#+ recipient = """a"""` + "\n#+ directory_node = \"\\u0041\"\n#+"))
	fuzzParser(f, "redhen.toml")
}
