package album

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"redhen/raftnode/fsm/circlestate"
)

// maxFolderNameBytes limits a folder name, in bytes. It leaves room within 255 bytes for the suffix
// that distinguishes albums with the same title.
const maxFolderNameBytes = 200

// reservedFolderNamePattern matches Windows device names and names that look like the name of an album's
// space.
var reservedFolderNamePattern = regexp.MustCompile(`(?i)^((con|prn|aux|nul|com\d|lpt\d) *(\.|$)|album\.[0-9a-f]{16}$)`)

// assignFolderNames sets the FolderName of each album in list, which must be sorted oldest first.
// No album gets the user's login name. The oldest album with a given title gets the plain name, and
// the others get a suffix derived from their ID. With sequence numbers as suffixes, removing one
// album would renumber the later ones and give them each other's names.
func assignFolderNames(list []Album, login string) {
	fold := cases.Fold()
	taken := make(map[string]bool, len(list)+1)
	taken[fold.String(login)] = true
	for i, a := range list {
		plain := FolderNameForTitle(a.Title)
		if a.Share != nil && a.UserPermission == circlestate.PermissionManage { // the owner has no mount
			list[i].FolderName = plain
			continue
		}
		name, folded := plain, fold.String(plain)
		for digits := 4; taken[folded]; digits += 4 {
			name = fmt.Sprintf("%s (%.*s)", plain, digits, a.ID.String()+strings.Repeat("0", digits))
			folded = fold.String(name)
		}
		taken[folded] = true
		list[i].FolderName = name
	}
}

// FolderNameForTitle converts a title to a folder name that every operating system allows and none
// treats as hidden.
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
	if name == "" || reservedFolderNamePattern.MatchString(name) {
		return "_" + name
	}
	return name
}
