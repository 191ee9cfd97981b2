package album

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// maxFolderNameBytes leaves room in a name of 255 bytes for what tells two of one title apart.
const maxFolderNameBytes = 200

// reservedNamePattern matches what Windows takes for a device, and what looks like the name of an album's space.
var reservedNamePattern = regexp.MustCompile(`(?i)^((con|prn|aux|nul|com\d|lpt\d) *(\.|$)|album\.[0-9a-f]{16}$)`)

// assignFolderNames gives albums, the oldest first, their Folder. The oldest of a title has it plain; the
// others have a mark of their own behind it, not a number, so that none moves up into the place of another.
func assignFolderNames(list []Album, login string) {
	fold := cases.Fold()
	taken := map[string]bool{fold.String(login): true}
	for i, a := range list {
		plain := FolderNameForTitle(a.Title)
		name := plain
		for digits := 4; taken[fold.String(name)]; digits += 4 {
			name = fmt.Sprintf("%s (%.*s)", plain, digits, a.ID.String()+strings.Repeat("0", digits))
		}
		taken[fold.String(name)], list[i].FolderName = true, name
	}
}

// FolderNameForTitle returns a title as a name that every system allows, and none hides.
func FolderNameForTitle(title string) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case strings.ContainsRune(`<>:"/\|?*`, r):
			return '-'
		case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
			return -1
		}
		return r
	}, strings.ToValidUTF8(title, ""))
	name = norm.NFC.String(name)
	name = strings.ToValidUTF8(name[:min(len(name), maxFolderNameBytes)], "")
	name = strings.TrimFunc(name, func(r rune) bool { return r == '.' || unicode.IsSpace(r) })
	if name == "" || reservedNamePattern.MatchString(name) {
		return "_" + name
	}
	return name
}
