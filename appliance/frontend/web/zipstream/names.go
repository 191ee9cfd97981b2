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
	maxName   = 255 // bytes
	maxEnding = 16  // what is longer behind a dot is none
)

// Names gives out the names in one folder, so that no two are the same at any computer.
// The zero value is an empty folder.
type Names struct {
	taken  map[string]bool // by key
	kept   map[string]bool // for their owners, who have not asked yet
	number map[string]int  // the last one that was put behind a key
}

// Keep holds a name that needs no mending for its owner, so that no mended one takes it.
func (n *Names) Keep(name string) {
	if Name(name) == name && n.take(name) {
		n.kept[name] = true
	}
}

// Free returns the name under which something can stand in the folder at every computer.
func (n *Names) Free(name string) string {
	if n.kept[name] {
		delete(n.kept, name)
		return name
	}
	name = Name(name)
	free, k := name, key(name)
	for !n.take(free) {
		n.number[k]++
		free = fit(name, fmt.Sprintf(" (%d)", n.number[k]+1), maxName)
	}
	return free
}

func (n *Names) take(name string) bool {
	if n.taken == nil {
		*n = Names{map[string]bool{}, map[string]bool{}, map[string]int{}}
	}
	k := key(name)
	free := !n.taken[k]
	n.taken[k] = true
	return free
}

// key is the same for names that Windows or a Mac takes for one.
func key(name string) string {
	return norm.NFD.String(cases.Fold().String(strings.ToUpper(norm.NFD.String(name))))
}

// device matches the names that Windows keeps for its devices, whatever their ending.
var device = regexp.MustCompile(`(?i)^ *(con|prn|aux|nul|conin\$|conout\$|clock\$|(com|lpt)[0-9¹²³]) *(\.|$)`)

// Name returns a name as Windows can write it, too: it has no signs that mean something
// there, does not end in a dot or space, is none of its old devices, and not too long.
// Nor has it two dots beside what was a slash, or looks like one: careful unpackers leave
// such a file out, and old ones make a slash of it.
func Name(name string) string {
	name = upward.ReplaceAllStringFunc(collation.Shown(name), func(s string) string { return strings.ReplaceAll(s, ".", "_") })
	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune(`\/:*?"<>|`, r) || unicode.IsControl(r) {
			return '_'
		}
		return r
	}, name)
	name = fit(name, "", maxName)
	if name == "" || device.MatchString(name) {
		return fit("_"+name, "", maxName)
	}
	return name
}

var upward = regexp.MustCompile(`\.\.+[\\/＼／∕⁄∖¥₩]`)

// Plain returns a short name of ASCII, for a disk that refuses the right one.
func Plain(name string) string {
	return fit(strings.Map(func(r rune) rune {
		if r > unicode.MaxASCII {
			return '_'
		}
		return r
	}, Name(name)), "", 64)
}

// fit puts a mark before the ending of a name, and cuts it there to so many bytes.
func fit(name, mark string, most int) string {
	ending := path.Ext(name)
	if len(ending) > maxEnding || ending == name {
		ending = ""
	}
	stem := strings.TrimSuffix(name, ending)
	stem = strings.ToValidUTF8(stem[:min(len(stem), most-len(mark)-len(ending))], "")
	return strings.TrimRight(stem+mark+ending, " .")
}
