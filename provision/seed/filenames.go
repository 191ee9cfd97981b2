package seed

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"
)

// identifyFile returns which of the known files one on the card is; empty for none.
func (im *importer) identifyFile(name string) string {
	return canonicalFileName(name, func() []byte {
		b, _, _ := readCardFile(im.card, name) // of one that cannot be read nothing is known
		return b
	})
}

// canonicalFileName returns which of the known files one is that somebody saved under a name of their
// own, or of their editor's: redhen.toml.txt, "redhen (1).toml"; empty for none. Settings
// may have any name that ends in .toml, or none of ours, when they begin as Render does.
func canonicalFileName(name string, content func() []byte) string {
	if strings.HasPrefix(name, ".") { // a Mac's notes about a file
		return ""
	}
	for _, s := range knownFormats() {
		if strings.EqualFold(name, s.name) || strings.EqualFold(name, s.name+".txt") {
			return s.name
		}
	}
	switch normalizeKey(fileNameStem(name)) {
	case "redhen", "redhensettings":
		return settingsFile
	case "redhenwifi", "redhenwlan":
		return wifiFile
	case "redhenreset", "redhenpassword":
		return passwordResetFile
	}
	ext := strings.ToLower(path.Ext(name))
	if !slices.Contains([]string{"", ".toml", ".txt"}, ext) {
		return ""
	}
	if b := content(); ext == ".toml" && !isWiped(b) || bytes.HasPrefix(b, []byte(settingsHeader)) {
		return settingsFile
	}
	return ""
}

// fileNameStem is a name without what editors, browsers and file managers add to it.
func fileNameStem(name string) string {
	name = strings.ToLower(name)
	for {
		shorter := name
		for _, ext := range []string{".txt", ".text", ".toml", ".rtf"} {
			shorter = strings.TrimSuffix(shorter, ext)
		}
		shorter = regexp.MustCompile(`^(copy of|kopie von) |[ -]*\([0-9]+\)$|[ -]+(copy|kopie|copie|copia)( [0-9]+)?$`).ReplaceAllString(shorter, "")
		if shorter == name {
			return name
		}
		name = shorter
	}
}
