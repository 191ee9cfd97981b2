package importer

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	googlePart = regexp.MustCompile(`(?i)^(takeout-\d{8}T\d{6}Z(?:-\d+)?)-(\d{3})(?: ?\(\d+\))?\.(?:zip|tgz)$`)
	applePart  = regexp.MustCompile(`(?i)^(.*) (?:Part|Teil) (\d{1,3}) (?:of|von) (\d{1,3})(?: ?\(\d+\))?\.zip$`)
	// A film that is too large for a zip of a Takeout is a part by itself.
	filmPart = regexp.MustCompile(`(?i)-(\d{3})\.(?:mp4|mov|m4v|avi|mts|mkv)$`)
)

// fewGaps is how many missing parts are named.
const fewGaps = 20

// numbering has the numbers of the parts of the exports in a source. The zero value has none.
type numbering struct {
	exports map[string]*export
	films   map[filmAt]bool
	last    string // the file that was seen last
}

type export struct {
	folder, format string
	has            map[int]bool
	parts          int // at least
}

type filmAt struct {
	folder string
	number int
}

// see takes note of a file if it is a part.
func (n *numbering) see(file string) {
	if file == n.last {
		return
	}
	if n.last = file; n.exports == nil {
		n.exports, n.films = map[string]*export{}, map[filmAt]bool{}
	}
	folder, name := path.Split(file)
	if m := googlePart.FindStringSubmatch(name); m != nil {
		n.add(m[1], export{folder: folder, format: "%03d"}, number(m[2]), 0)
	} else if m := applePart.FindStringSubmatch(name); m != nil {
		n.add(m[1], export{folder: folder, format: "%d"}, number(m[2]), number(m[3]))
	} else if m := filmPart.FindStringSubmatch(name); m != nil {
		n.films[filmAt{folder, number(m[1])}] = true
	}
}

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // three at most
	return n
}

func (n *numbering) add(name string, first export, part, of int) {
	if n.exports[name] == nil {
		first.has = map[int]bool{}
		n.exports[name] = &first
	}
	e := n.exports[name]
	e.has[part], e.parts = true, max(e.parts, part, of)
}

// gaps returns how many parts are missing, and the numbers of the first.
func (n *numbering) gaps() (count int, names string) {
	var first []string
	for _, name := range slices.Sorted(maps.Keys(n.exports)) {
		e := n.exports[name]
		for part := 1; part <= e.parts; part++ {
			if e.has[part] || n.films[filmAt{e.folder, part}] {
				continue
			}
			if count++; count <= fewGaps {
				first = append(first, fmt.Sprintf(e.format, part))
			}
		}
	}
	if count > fewGaps {
		first = append(first, "…")
	}
	return count, strings.Join(first, ", ")
}
