package seed

import (
	"bytes"
	"strings"
)

// cmdlineFile is the kernel's command line on a Raspberry Pi.
const cmdlineFile = "cmdline.txt"

// cmdlineCountry returns the country of the radio that Imager writes into the
// kernel's command line when no Wi-Fi is set; empty when there is none.
func cmdlineCountry(b []byte) string {
	for _, word := range strings.Fields(string(b)) {
		if v, ok := strings.CutPrefix(word, "cfg80211.ieee80211_regdom="); ok {
			c, _ := checkCountry(v)
			return c
		}
	}
	return ""
}

// readCmdlineCountry takes the country from the command line where nothing else names one.
func (im *importer) readCmdlineCountry() {
	name := im.cmdlineFileName()
	if name == "" || im.result.Seed.Country != "" {
		return
	}
	if b, _, err := readCardFile(im.card, name); err == nil {
		im.result.Seed.Country = cmdlineCountry(b)
	}
}

// restoreCmdlineNewline gives the command line the newline at its end that Imager takes away
// and that the tools which switch between two systems look for. It only appends one
// byte: a torn write leaves a line that starts the box as before.
func (im *importer) restoreCmdlineNewline() {
	name := im.cmdlineFileName()
	if name == "" {
		return
	}
	b, size, err := readCardFile(im.card, name)
	if err != nil || size == 0 || size > MaxFileSize || bytes.HasSuffix(b, []byte("\n")) {
		return
	}
	h, err := im.card.Open(name)
	if err == nil {
		defer h.Close()
		err = writeAndSync(h, []byte("\n"), size)
	}
	if err != nil {
		im.addProblems(Problem{File: name, Code: CodeCmdlineRepairFailed})
	}
}

func (im *importer) cmdlineFileName() string {
	for _, name := range im.fileNames {
		if strings.EqualFold(name, cmdlineFile) {
			return name
		}
	}
	return ""
}
