package bootconfig

import (
	"bytes"
	"strings"

	"redhen/provision/bootconfig/imager"
)

// cmdlineFile is the file that holds the kernel command line on a Raspberry Pi.
const cmdlineFile = "cmdline.txt"

// cmdlineCountry returns the Wi-Fi country of a kernel command line, or "" if it has no valid one.
func cmdlineCountry(b []byte) string {
	country, _ := checkCountry(imager.CmdlineCountry(b))
	return country
}

// readCmdlineCountry takes the country from the kernel command line if no other file has set one.
func (im *importer) readCmdlineCountry() {
	name := im.cmdlineFileName()
	if name == "" || im.result.Settings.WifiCountry != "" {
		return
	}
	if b, _, err := readCardFile(im.cardVolume, name); err == nil {
		im.result.Settings.WifiCountry = cmdlineCountry(b)
	}
}

// restoreCmdlineNewline appends a newline to cmdline.txt if the file lacks one. Raspberry Pi Imager
// removes the newline, but the tools that switch between the two system partitions expect it. The
// method appends only one byte, so a torn write leaves a kernel command line that boots the box as
// before.
func (im *importer) restoreCmdlineNewline() {
	name := im.cmdlineFileName()
	if name == "" {
		return
	}
	b, size, err := readCardFile(im.cardVolume, name)
	if err != nil || size == 0 || size > MaxFileSize || bytes.HasSuffix(b, []byte("\n")) {
		return
	}
	h, err := im.cardVolume.Open(name)
	if err == nil {
		defer h.Close()
		err = writeAndSync(h, []byte("\n"), size)
	}
	if err != nil {
		im.addProblems(Problem{FileName: name, Code: CodeCmdlineRepairFailed})
	}
}

// cmdlineFileName returns the name under which the card stores cmdline.txt, or "" if the file is
// missing.
func (im *importer) cmdlineFileName() string {
	for _, name := range im.fileNames {
		if strings.EqualFold(name, cmdlineFile) {
			return name
		}
	}
	return ""
}
