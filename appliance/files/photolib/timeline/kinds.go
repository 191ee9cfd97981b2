package timeline

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/provision/text/collation"
)

// kindNames lists the English and German names for each kind of picture, in the singular and the
// plural. Devices put one of them into the name of a file or a folder, and users type any other.
var kindNames = [...]string{
	"screenshot, screenshots, screen shot, bildschirmfoto, bildschirmfotos",
	"screenrecording, screenrecordings, screen recording, bildschirmaufnahme, bildschirmaufnahmen",
	"recording, recordings, aufzeichnung, aufzeichnungen",
	"selfie, selfies",
	"portrait, portraits, porträt, porträts",
	"panorama, panoramas, panoramen",
	"burst, bursts, serienbild, serienbilder",
	"timelapse, timelapses, zeitraffer",
	"animation, animations, animationen",
	"collage, collages, collagen",
	"gif, gifs",
	"scan, scans",
	"document, documents, dokument, dokumente",
	"receipt, receipts, beleg, belege",
	"download, downloads",
}

// iPhoneScreenshotName matches the name of a screenshot from an iPhone, whose camera makes no PNG files.
var iPhoneScreenshotName = regexp.MustCompile(`(?i)^IMG_E?\d{4}( \(\d+\))?\.PNG$`)

// isNamedAsScreenshot reports whether an item has the name of an iPhone's screenshot and no camera.
// The name finds the screenshots that lack [photometa.ScreenshotKeyword], because an earlier release
// read them or because their metadata was removed.
func (m *gridItem) isNamedAsScreenshot() bool {
	if m.details.Camera != 0 {
		return false
	}
	name := m.fileName()
	return strings.EqualFold(path.Ext(name), ".png") && iPhoneScreenshotName.MatchString(name) // the first test is much faster
}

// synonymsOf returns the texts that a search word finds. That is only the word itself, unless it
// names a kind of picture.
func synonymsOf(word string) []string {
	folded := collation.FoldForSearch(word)
	isWord := func(name string) bool {
		withoutAccents, umlautsExpanded := collation.SearchForms(name)
		return folded == withoutAccents || folded == umlautsExpanded
	}
	for _, line := range kindNames {
		if names := strings.Split(line, ", "); slices.ContainsFunc(names, isWord) {
			return names
		}
	}
	return []string{word}
}
