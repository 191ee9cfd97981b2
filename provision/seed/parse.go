package seed

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"redhen/provision/text/charset"
)

// fileFormat is one file that a card may carry.
type fileFormat struct {
	name      string
	read      func([]byte, *problemList) Seed
	isRequest bool // a request, not a setting: the file is removed when it was taken over
}

// knownFormats lists the files from the weakest to the strongest: what a later one says
// holds. Ours stand above Imager's, which stand in the order of their age, and
// what repairs a box later stands above what founded it.
func knownFormats() []fileFormat {
	return []fileFormat{
		{name: "firstrun.sh", read: readFirstRun},
		{name: "meta-data", read: readMetaData},
		{name: "user-data", read: readUserData},
		{name: "network-config", read: readNetworkConfig},
		{name: "rpi-preseed.toml", read: readPreseed},
		{name: settingsFile, read: func(b []byte, p *problemList) Seed { return readRecord(b, p).Seed }},
		{name: wifiFile, read: readWifiText},
		{name: passwordResetFile, read: readResetText, isRequest: true},
	}
}

// Parse reads a file as a box does that finds it on its card; one of a name that says
// nothing is read as a redhen.toml.
func Parse(name string, content []byte) (Seed, []Problem) {
	kind := canonicalFileName(name, func() []byte { return content })
	for _, src := range knownFormats() {
		if src.name == kind {
			return parseWith(name, content, src.read)
		}
	}
	return parseWith(name, content, func(b []byte, p *problemList) Seed { return readRecord(b, p).Seed })
}

// ParseFirstRun reads the settings in a firstrun.sh as Raspberry Pi Imager 1.x writes
// it. The script is never run.
func ParseFirstRun(content []byte) (Seed, []Problem) {
	return parseWith("firstrun.sh", content, readFirstRun)
}

// ParseMetaData reads cloud-init's meta-data.
func ParseMetaData(content []byte) (Seed, []Problem) {
	return parseWith("meta-data", content, readMetaData)
}

// ParseUserData reads cloud-init's user-data as Imager writes it. Of a cloud-config it
// understands host name, first user and time zone, and ignores the rest.
func ParseUserData(content []byte) (Seed, []Problem) {
	return parseWith("user-data", content, readUserData)
}

// ParseNetworkConfig reads the Wi-Fi networks of cloud-init's network-config,
// version 2.
func ParseNetworkConfig(content []byte) (Seed, []Problem) {
	return parseWith("network-config", content, readNetworkConfig)
}

// ParsePreseed reads the rpi-preseed.toml of Imager 2.0.11 and later.
func ParsePreseed(content []byte) (Seed, []Problem) {
	return parseWith("rpi-preseed.toml", content, readPreseed)
}

// ParseWifiText reads a redhen-wifi.txt, written by hand.
func ParseWifiText(content []byte) (Seed, []Problem) {
	return parseWith(wifiFile, content, readWifiText)
}

// ParseResetText reads a redhen-reset.txt. That it is there is the request; it may be empty.
func ParseResetText(content []byte) (Seed, []Problem) {
	return parseWith(passwordResetFile, content, readResetText)
}

func parseWith(file string, content []byte, read func([]byte, *problemList) Seed) (Seed, []Problem) {
	p := &problemList{file: file}
	text, ok := normalizeText(content, p)
	if !ok {
		return Seed{}, p.list
	}
	s := read(text, p)
	return s, p.list
}

// normalizeText turns what an editor made of a text back into plain UTF-8 with \n: UTF-16, the
// codes of old Windows, line ends of all kinds.
func normalizeText(b []byte, p *problemList) ([]byte, bool) {
	if len(b) > MaxFileSize {
		p.addLostSetting(Problem{Code: CodeFileTooLarge, N: MaxFileSize >> 10})
		return nil, false
	}
	text := bytes.TrimRight(b, "\x00") // what a power cut leaves at the end of a file
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	} else {
		text = decodeToUTF8(b, p)
	}
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	if !utf8.Valid(text) || bytes.ContainsAny(text, "\x00\ufffd") || isRichDocument(text) {
		p.addLostSetting(Problem{Code: CodeNotPlainText})
		return nil, false
	}
	return text, true
}

// isRichDocument finds what a word processor or a browser saved instead of the text.
func isRichDocument(text []byte) bool {
	head := strings.ToLower(string(bytes.TrimSpace(text[:min(len(text), 100)])))
	for _, start := range []string{`{\rtf`, "pk\x03\x04", "<!doctype", "<html", "<?xml", "%pdf"} {
		if strings.HasPrefix(head, start) {
			return true
		}
	}
	return false
}

// decodeToUTF8 reads a text that is no UTF-8, and notes the lines that may be read otherwise.
func decodeToUTF8(b []byte, p *problemList) []byte {
	c := charset.Detect(b)
	text := c.Decode(b)
	if !strings.HasPrefix(c.Name, "utf-") {
		p.ambiguousLines = map[int]bool{}
		n := 0
		for line := range bytes.Lines(b) {
			n++
			western, _ := charmap.Windows1252.NewDecoder().Bytes(line) // what it has not is U+FFFD
			centralEuropean, _ := charmap.Windows1250.NewDecoder().Bytes(line)
			p.ambiguousLines[n] = !bytes.Equal(western, centralEuropean) || c.Decode(line) != string(western)
		}
	}
	return bytes.TrimRight([]byte(text), "\x00")
}
