package seed

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"redhen/provision/text/charset"
)

// source is one file that a card may carry.
type source struct {
	name string
	read func([]byte, *problems) Seed
	once bool // a request, not a setting: the file is removed when it was taken over
}

// sources lists the files from the weakest to the strongest: what a later one says
// holds. Ours stand above Imager's, which stand in the order of their age, and
// what repairs a box later stands above what founded it.
func sources() []source {
	return []source{
		{name: "firstrun.sh", read: readFirstRun},
		{name: "meta-data", read: readMetaData},
		{name: "user-data", read: readUserData},
		{name: "network-config", read: readNetworkConfig},
		{name: "rpi-preseed.toml", read: readPreseed},
		{name: redhenFile, read: func(b []byte, p *problems) Seed { return readRecord(b, p).Seed }},
		{name: wifiFile, read: readWifiText},
		{name: resetFile, read: readResetText, once: true},
	}
}

// Parse reads a file as a box does that finds it on its card; one of a name that says
// nothing is read as a redhen.toml.
func Parse(name string, content []byte) (Seed, []Problem) {
	kind := kindOf(name, func() []byte { return content })
	for _, src := range sources() {
		if src.name == kind {
			return parse(name, content, src.read)
		}
	}
	return parse(name, content, func(b []byte, p *problems) Seed { return readRecord(b, p).Seed })
}

// ParseFirstRun reads the settings in a firstrun.sh as Raspberry Pi Imager 1.x writes
// it. The script is never run.
func ParseFirstRun(content []byte) (Seed, []Problem) {
	return parse("firstrun.sh", content, readFirstRun)
}

// ParseMetaData reads cloud-init's meta-data.
func ParseMetaData(content []byte) (Seed, []Problem) {
	return parse("meta-data", content, readMetaData)
}

// ParseUserData reads cloud-init's user-data as Imager writes it. Of a cloud-config it
// understands host name, first user and time zone, and ignores the rest.
func ParseUserData(content []byte) (Seed, []Problem) {
	return parse("user-data", content, readUserData)
}

// ParseNetworkConfig reads the Wi-Fi networks of cloud-init's network-config,
// version 2.
func ParseNetworkConfig(content []byte) (Seed, []Problem) {
	return parse("network-config", content, readNetworkConfig)
}

// ParsePreseed reads the rpi-preseed.toml of Imager 2.0.11 and later.
func ParsePreseed(content []byte) (Seed, []Problem) {
	return parse("rpi-preseed.toml", content, readPreseed)
}

// ParseWifiText reads a redhen-wifi.txt, written by hand.
func ParseWifiText(content []byte) (Seed, []Problem) {
	return parse(wifiFile, content, readWifiText)
}

// ParseResetText reads a redhen-reset.txt. That it is there is the request; it may be empty.
func ParseResetText(content []byte) (Seed, []Problem) {
	return parse(resetFile, content, readResetText)
}

func parse(file string, content []byte, read func([]byte, *problems) Seed) (Seed, []Problem) {
	p := &problems{file: file}
	text, ok := plain(content, p)
	if !ok {
		return Seed{}, p.list
	}
	s := read(text, p)
	return s, p.list
}

// plain turns what an editor made of a text back into plain UTF-8 with \n: UTF-16, the
// codes of old Windows, line ends of all kinds.
func plain(b []byte, p *problems) ([]byte, bool) {
	if len(b) > MaxFile {
		p.broken(Problem{Code: TooLarge, N: MaxFile >> 10})
		return nil, false
	}
	text := bytes.TrimRight(b, "\x00") // what a power cut leaves at the end of a file
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	} else {
		text = decode(b, p)
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	if !utf8.Valid(text) || bytes.ContainsAny(text, "\x00\ufffd") || isDocument(text) {
		p.broken(Problem{Code: NotText})
		return nil, false
	}
	return text, true
}

// isDocument finds what a word processor or a browser saved instead of the text.
func isDocument(text []byte) bool {
	head := strings.ToLower(string(bytes.TrimSpace(text[:min(len(text), 100)])))
	for _, start := range []string{`{\rtf`, "pk\x03\x04", "<!doctype", "<html", "<?xml", "%pdf"} {
		if strings.HasPrefix(head, start) {
			return true
		}
	}
	return false
}

// decode reads a text that is no UTF-8, and notes the lines that may be read otherwise.
func decode(b []byte, p *problems) []byte {
	c := charset.Of(b)
	text := c.Read(b)
	if !strings.HasPrefix(c.Name, "utf-") {
		p.doubt = map[int]bool{}
		n := 0
		for line := range bytes.Lines(b) {
			n++
			west, _ := charmap.Windows1252.NewDecoder().Bytes(line) // what it has not is U+FFFD
			middle, _ := charmap.Windows1250.NewDecoder().Bytes(line)
			p.doubt[n] = !bytes.Equal(west, middle) || c.Read(line) != string(west)
		}
	}
	return bytes.TrimRight([]byte(text), "\x00")
}
