package bootconfig

import (
	"strings"
	"testing"
)

const ipfsContact = "/ip4/192.0.2.7/udp/4001/quic-v1/p2p/QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN"

var directoryCases = []struct {
	text    string
	want    Directories
	problem ProblemCode
}{
	{text: "ipfs = false\nMainline: ON", want: Directories{IPFS: "off", Mainline: "on"}},
	{text: "BitTorrent = aus\r\n", want: Directories{Mainline: "off"}},
	{text: `mainline_bootstrap = ["a.example:6881", "192.0.2.7:1"]`, want: Directories{MainlineBootstrap: "a.example:6881 192.0.2.7:1"}},
	{text: "mainline bootstrap = a.example:6881,\u00a0b.example:2", want: Directories{MainlineBootstrap: "a.example:6881 b.example:2"}},
	{text: `ipfs_bootstrap = "` + ipfsContact + `"`, want: Directories{IPFSBootstrap: ipfsContact}},
	{text: "ipfs_bootstrap = []\nmainline_bootstrap = Default", want: Directories{IPFSBootstrap: "default", MainlineBootstrap: "default"}},
	{text: "ipfs = perhaps\nmainline = off", want: Directories{Mainline: "off"}, problem: CodeInvalidSwitch},
	{text: `ipfs_bootstrap = "a.example:4001"`, problem: CodeInvalidIPFSContact},
	{text: `mainline_bootstrap = "a.example"`, problem: CodeInvalidMainlineContact},
	{text: `mainline_bootstrap = "a.example:65536"`, problem: CodeInvalidMainlineContact},
	{text: `mainline_bootstrap = "` + strings.Repeat("a:1 ", MaxBootstrapContacts+1) + `"`, problem: CodeInvalidMainlineContact},
}

func TestDirectories_Parse(t *testing.T) {
	for _, c := range directoryCases {
		s, problems := ParseRedhenTOML([]byte(c.text))
		if got := append(problems, Problem{})[0].Code; s.Directories != c.want || got != c.problem {
			t.Errorf("%q: got %+v with %v", c.text, s.Directories, problems)
		}
	}
}

func TestDirectories_NewerValuesWinOneByOne(t *testing.T) {
	older := Settings{Directories: Directories{IPFS: "off", Mainline: "off", MainlineBootstrap: "a:1"}}
	got := Settings{Directories: Directories{Mainline: "on", MainlineBootstrap: "default"}}.MergeOver(older)
	if want := (Directories{IPFS: "off", Mainline: "on", MainlineBootstrap: "default"}); got.Directories != want || got.Equal(older) {
		t.Errorf("got %+v", got.Directories)
	}
}

func FuzzDirectories_SurviveEncoding(f *testing.F) {
	for _, c := range directoryCases {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, _ := ParseRedhenTOML([]byte(text))
		if again, _ := ParseRedhenTOML(EncodeTOML(s)); again.Directories != s.Directories {
			t.Errorf("%+v became %+v", s.Directories, again.Directories)
		}
	})
}
