package zipstream

import (
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"redhen/provision/text/collation"
)

const (
	maxNameBytes      = 255 // bytes
	maxExtensionBytes = 16  // what is longer behind a dot is none
)

// NameAllocator gives out the names in one folder, so that no two are the same at any computer.
// The zero value is an empty folder.
type NameAllocator struct {
	taken       map[string]bool // by key
	reserved    map[string]bool // for their owners, who have not asked yet
	suffixCount map[string]int  // the last one that was put behind a key
}

// Reserve holds a name that needs no mending for its owner, so that no mended one takes it.
func (n *NameAllocator) Reserve(name string) {
	if SanitizeName(name) == name && n.tryClaim(name) {
		n.reserved[name] = true
	}
}

// Allocate returns the name under which something can stand in the folder at every computer.
func (n *NameAllocator) Allocate(name string) string {
	if n.reserved[name] {
		delete(n.reserved, name)
		return name
	}
	name = SanitizeName(name)
	candidate, k := name, collisionKey(name)
	for !n.tryClaim(candidate) {
		n.suffixCount[k]++
		candidate = truncateName(name, fmt.Sprintf(" (%d)", n.suffixCount[k]+1), maxNameBytes)
	}
	return candidate
}

func (n *NameAllocator) tryClaim(name string) bool {
	if n.taken == nil {
		*n = NameAllocator{map[string]bool{}, map[string]bool{}, map[string]int{}}
	}
	k := collisionKey(name)
	free := !n.taken[k]
	n.taken[k] = true
	return free
}

// collisionKey is the same for names that Windows or a Mac takes for one.
func collisionKey(name string) string {
	return norm.NFD.String(cases.Fold().String(strings.ToUpper(norm.NFD.String(name))))
}

// deviceNamePattern matches the names that Windows keeps for its devices, whatever their ending.
var deviceNamePattern = regexp.MustCompile(`(?i)^ *(con|prn|aux|nul|conin\$|conout\$|clock\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// SanitizeName returns a name as Windows can write it, too: it has no signs that mean something
// there, does not end in a dot or space, is none of its old devices, and not too long.
// Nor has it two dots beside what was a slash, or looks like one: careful unpackers leave
// such a file out, and old ones make a slash of it.
func SanitizeName(name string) string {
	name = parentDirPattern.ReplaceAllStringFunc(collation.DisplayName(name), func(s string) string { return strings.ReplaceAll(s, ".", "_") })
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`\/:*?"<>|`, r) || unicode.IsControl(r) {
			return '_'
		}
		return r
	}, name)
	name = truncateName(name, "", maxNameBytes)
	if name == "" || deviceNamePattern.MatchString(name) {
		return truncateName("_"+name, "", maxNameBytes)
	}
	return name
}

var parentDirPattern = regexp.MustCompile(`\.\.+[\\/＼／∕⁄∖¥₩]`)

// ASCIIName returns a short name of ASCII, for a disk that refuses the right one.
func ASCIIName(name string) string {
	return truncateName(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return '_'
		}
		return r
	}, SanitizeName(name)), "", 64)
}

// truncateName puts a mark before the ending of a name, and cuts it there to so many bytes.
func truncateName(name, suffix string, maxBytes int) string {
	ext := path.Ext(name)
	if len(ext) > maxExtensionBytes || ext == name {
		ext = ""
	}
	stem := strings.TrimSuffix(name, ext)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxBytes-len(suffix)-len(ext))], "")
	return strings.TrimRight(stem+suffix+ext, " .")
}
