package slot

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/images/layout"
)

// sdBoot is systemd-boot on the FAT of a card, by its source: src/boot/efi/boot.c of version
// 250 (config_entry_parse_tries, config_entry_compare, config_default_entry_select) and of
// later ones, which go by sort-key and version first, and strverscmp_improved.
type sdBoot struct {
	card    *card
	later   bool   // than version 250
	oneShot string // the variable LoaderEntryOneShot: a person's choice, or bootctl's
}

// item is an entry as systemd-boot sees it.
type item struct {
	file, id           string
	left, done         int // -1: it is not counted
	kernel, line       string
	sortKey, versionOf string
}

// counted are the names that bear tries; version 250 reads the last digit of each number.
var counted = regexp.MustCompile(`^(.*)\+\d*(\d)(?:-\d*(\d))?\.conf$`)

func (b *sdBoot) items() (all []item) {
	for full, content := range b.card.held {
		folder, file := path.Split(full)
		if folder != layout.EntriesDir+"/" {
			continue
		}
		id := strings.ToLower(file)
		if !strings.HasSuffix(id, ".conf") || strings.HasPrefix(id, ".") || strings.HasPrefix(id, "auto-") {
			continue
		}
		i := item{file: file, id: id, left: -1, done: -1}
		if m := counted.FindStringSubmatch(id); m != nil {
			i.left, _ = strconv.Atoi(m[2])
			i.done, _ = strconv.Atoi(m[3]) // none: 0
		}
		for line := range strings.Lines(string(content)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			switch key {
			case "linux":
				i.kernel = value
			case "options":
				i.line = value
			case "sort-key":
				i.sortKey = value
			case "version":
				i.versionOf = value
			}
		}
		i.kernel = strings.TrimPrefix(i.kernel, "/")
		if _, there := b.card.held[i.kernel]; there {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, b.compare)
	return all
}

// compare puts first what starts first.
func (b *sdBoot) compare(x, y item) int {
	if spent := cmp.Compare(btoi(x.left == 0), btoi(y.left == 0)); spent != 0 {
		return spent
	}
	if b.later {
		if c := cmp.Or(cmp.Compare(btoi(x.sortKey == ""), btoi(y.sortKey == "")), cmp.Compare(x.sortKey, y.sortKey)); c != 0 {
			return c
		}
		if c := verscmp(y.versionOf, x.versionOf); c != 0 && x.sortKey != "" {
			return c
		}
	}
	return cmp.Or(verscmp(y.id, x.id), cmp.Compare(y.left, x.left), cmp.Compare(x.done, y.done))
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// pick is the entry that starts: that of the variable, that of loader.conf, the first.
func (b *sdBoot) pick() (item, bool) {
	all, wanted := b.items(), b.oneShot
	b.oneShot = ""
	_, standard, _ := strings.Cut(string(b.card.held["loader/loader.conf"]), "\ndefault ")
	standard, _, _ = strings.Cut(standard, "\n")
	for _, pattern := range []string{wanted, standard} {
		for _, i := range all {
			if ok, _ := path.Match(pattern, i.id); ok && pattern != "" {
				return i, true
			}
		}
	}
	if len(all) == 0 {
		return item{}, false
	}
	return all[0], true
}

// start implements firmware. A cut while it counts loses the entry: EDK II gives a file another
// name by taking it away first (FatPkg/EnhancedFatDxe/Info.c).
func (b *sdBoot) start(_ string, cut *rand.Rand) (s started, ok bool) {
	i, ok := b.pick()
	if !ok {
		return s, false
	}
	if i.left >= 0 {
		from := path.Join(layout.EntriesDir, i.file)
		content := b.card.held[from]
		delete(b.card.held, from)
		if cut != nil {
			panic(powerCut{})
		}
		b.card.held[fmt.Sprintf("%s+%d-%d.conf", from[:strings.LastIndex(from, "+")], max(i.left-1, 0), i.done+1)] = content
	}
	return started{kernel: i.kernel, line: i.line}, true
}

// verscmp is strverscmp_improved: of two, the newer one is the larger.
func verscmp(a, b string) int {
	noise := func(r rune) bool { return !strings.ContainsRune("~-^.", r) && !digit(r) && !alpha(r) }
	for {
		a, b = strings.TrimLeftFunc(a, noise), strings.TrimLeftFunc(b, noise)
		for _, mark := range []string{"~", "", "-", "^", "."} {
			if mark == "" {
				if a == "" || b == "" {
					return cmp.Compare(len(a), len(b))
				}
				continue
			}
			restA, inA := strings.CutPrefix(a, mark)
			restB, inB := strings.CutPrefix(b, mark)
			if inA != inB {
				return btoi(inB) - btoi(inA)
			}
			a, b = restA, restB
		}
		kind := alpha
		if begins(a, digit) || begins(b, digit) {
			kind = digit
		}
		restA, restB := strings.TrimLeftFunc(a, kind), strings.TrimLeftFunc(b, kind)
		partA, partB := a[:len(a)-len(restA)], b[:len(b)-len(restB)]
		if c := comparePart(partA, partB, kind('0')); c != 0 {
			return c
		}
		a, b = restA, restB
	}
}

func comparePart(a, b string, number bool) int {
	if !number {
		return strings.Compare(a, b)
	}
	short := func(s string) string { return strings.TrimLeft(s, "0") }
	return cmp.Or(cmp.Compare(btoi(a != ""), btoi(b != "")), cmp.Compare(len(short(a)), len(short(b))), strings.Compare(short(a), short(b)))
}

func begins(s string, kind func(rune) bool) bool { return s != "" && kind(rune(s[0])) }
func digit(r rune) bool                          { return r >= '0' && r <= '9' }
func alpha(r rune) bool                          { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' }
