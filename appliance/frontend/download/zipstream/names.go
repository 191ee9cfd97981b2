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
	maxNameBytes      = 255 // in bytes
	maxExtensionBytes = 16  // a longer suffix is not treated as an extension
)

// NameAllocator assigns the file names in one folder so that no two of them collide on any
// operating system. The zero value is an empty folder.
type NameAllocator struct {
	taken             map[string]bool // indexed by collisionKey
	reserved          map[string]bool // reserved names that have not been allocated yet
	suffixCountByName map[string]int  // how many numbered variants, such as "a (2)", were tried per collisionKey
}

// Reserve sets name aside for a later call to Allocate, provided that name is already valid on
// every operating system. This keeps another file whose name is sanitized to the same string from
// taking it.
func (n *NameAllocator) Reserve(name string) {
	if SanitizeName(name) == name && n.tryClaim(name) {
		n.reserved[name] = true
	}
}

// Allocate returns a variant of name that is unique in the folder and valid on every operating
// system.
func (n *NameAllocator) Allocate(name string) string {
	if n.reserved[name] {
		delete(n.reserved, name)
		return name
	}
	name = SanitizeName(name)
	candidate, k := name, collisionKey(name)
	for !n.tryClaim(candidate) {
		n.suffixCountByName[k]++
		candidate = truncateName(name, fmt.Sprintf(" (%d)", n.suffixCountByName[k]+1), maxNameBytes)
	}
	return candidate
}

// ReservePair is like Allocate, but also requires that the name followed by suffix is free and
// valid. It reserves both names for later calls to Allocate.
func (n *NameAllocator) ReservePair(name, suffix string) string {
	for {
		candidate := n.Allocate(name)
		if len(candidate+suffix) > maxNameBytes {
			name = truncateName(SanitizeName(name), "", maxNameBytes-len(suffix+" (1000000)"))
		} else if suffix == "" || n.tryClaim(candidate+suffix) {
			n.reserved[candidate], n.reserved[candidate+suffix] = true, true
			return candidate
		}
	}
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

// collisionKey returns the same string for names that Windows or macOS treats as equal.
func collisionKey(name string) string {
	return norm.NFD.String(cases.Fold().String(strings.ToUpper(norm.NFD.String(name))))
}

// deviceNamePattern matches the names that Windows reserves for devices, with any extension.
var deviceNamePattern = regexp.MustCompile(`(?i)^ *(con|prn|aux|nul|conin\$|conout\$|clock\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// SanitizeName returns a form of name that is also valid on Windows. The result contains no
// reserved characters, does not end in a dot or a space, is not a reserved device name, and is not
// too long.
//
// It also replaces two or more dots that precede a slash or a character that resembles a slash,
// because they look like the path traversal "../". Careful zip extractors skip such a file, and old
// ones convert the lookalike character to a real slash.
func SanitizeName(name string) string {
	name = pathTraversalPattern.ReplaceAllStringFunc(collation.DisplayName(name), func(s string) string { return strings.ReplaceAll(s, ".", "_") })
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

// pathTraversalPattern matches two or more dots followed by a slash, a backslash, or a character that
// may be converted to one.
var pathTraversalPattern = regexp.MustCompile(`\.\.+[\\/＼／∕⁄∖¥₩]`)

// ASCIIName returns a short ASCII form of name, for a file system that rejects the real name.
func ASCIIName(name string) string {
	return truncateName(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return '_'
		}
		return r
	}, SanitizeName(name)), "", 64)
}

// truncateName inserts suffix before the extension of name and shortens the stem so that the result
// has at most maxBytes bytes.
func truncateName(name, suffix string, maxBytes int) string {
	ext := path.Ext(name)
	if len(ext) > maxExtensionBytes || ext == name {
		ext = ""
	}
	stem := strings.TrimSuffix(name, ext)
	stem = strings.ToValidUTF8(stem[:min(len(stem), maxBytes-len(suffix)-len(ext))], "")
	return strings.TrimRight(stem+suffix+ext, " .")
}
