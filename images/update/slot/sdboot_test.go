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

// systemdBootModel models how systemd-boot boots from a card. It follows the source of version 250
// (src/boot/efi/boot.c: config_entry_parse_tries, config_entry_compare,
// config_default_entry_select), the source of later versions, which order by sort-key and version
// first, and strverscmp_improved.
type systemdBootModel struct {
	partition    *fakeFAT
	afterV250    bool   // model a version later than 250
	oneShotEntry string // LoaderEntryOneShot variable, set by a user or by bootctl
}

// menuEntry is a boot entry as systemd-boot sees it.
type menuEntry struct {
	file, id             string
	triesLeft, triesDone int // -1 if the entry has no boot counter
	kernel, cmdline      string
	sortKey, version     string
}

// bootCounterRegexp matches entry names that have a boot counter. Version 250 reads only the last
// digit of each number.
var bootCounterRegexp = regexp.MustCompile(`^(.*)\+\d*(\d)(?:-\d*(\d))?\.conf$`)

func (b *systemdBootModel) menuEntries() (all []menuEntry) {
	for full, content := range b.partition.contents {
		folder, file := path.Split(full)
		if folder != layout.BootEntriesDir+"/" {
			continue
		}
		id := strings.ToLower(file)
		if !strings.HasSuffix(id, ".conf") || strings.HasPrefix(id, ".") || strings.HasPrefix(id, "auto-") {
			continue
		}
		i := menuEntry{file: file, id: id, triesLeft: -1, triesDone: -1}
		if m := bootCounterRegexp.FindStringSubmatch(id); m != nil {
			i.triesLeft, _ = strconv.Atoi(m[2])
			i.triesDone, _ = strconv.Atoi(m[3]) // 0 if absent
		}
		for line := range strings.Lines(string(content)) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			switch key {
			case "linux":
				i.kernel = value
			case "options":
				i.cmdline = value
			case "sort-key":
				i.sortKey = value
			case "version":
				i.version = value
			}
		}
		i.kernel = strings.TrimPrefix(i.kernel, "/")
		if _, exists := b.partition.contents[i.kernel]; exists {
			all = append(all, i)
		}
	}
	slices.SortFunc(all, b.compare)
	return all
}

// compare orders entries so that the one to boot comes first.
func (b *systemdBootModel) compare(x, y menuEntry) int {
	if byExhausted := cmp.Compare(boolToInt(x.triesLeft == 0), boolToInt(y.triesLeft == 0)); byExhausted != 0 {
		return byExhausted
	}
	if b.afterV250 {
		if c := cmp.Or(cmp.Compare(boolToInt(x.sortKey == ""), boolToInt(y.sortKey == "")), cmp.Compare(x.sortKey, y.sortKey)); c != 0 {
			return c
		}
		if c := compareVersions(y.version, x.version); c != 0 && x.sortKey != "" {
			return c
		}
	}
	return cmp.Or(compareVersions(y.id, x.id), cmp.Compare(y.triesLeft, x.triesLeft), cmp.Compare(x.triesDone, y.triesDone))
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// selectEntry returns the entry to boot. That is the one-shot entry if there is one, otherwise the
// default from loader.conf, otherwise the first entry.
func (b *systemdBootModel) selectEntry() (menuEntry, bool) {
	all, wanted := b.menuEntries(), b.oneShotEntry
	b.oneShotEntry = ""
	_, defaultEntry, _ := strings.Cut(string(b.partition.contents["loader/loader.conf"]), "\ndefault ")
	defaultEntry, _, _ = strings.Cut(defaultEntry, "\n")
	for _, pattern := range []string{wanted, defaultEntry} {
		for _, i := range all {
			if ok, _ := path.Match(pattern, i.id); ok && pattern != "" {
				return i, true
			}
		}
	}
	if len(all) == 0 {
		return menuEntry{}, false
	}
	return all[0], true
}

// boot implements firmwareModel. A power cut while the boot counter is being updated loses the
// entry, because EDK II renames a file by first removing the old name
// (FatPkg/EnhancedFatDxe/Info.c).
func (b *systemdBootModel) boot(_ string, cut *rand.Rand) (s bootedKernel, ok bool) {
	i, ok := b.selectEntry()
	if !ok {
		return s, false
	}
	if i.triesLeft >= 0 {
		from := path.Join(layout.BootEntriesDir, i.file)
		content := b.partition.contents[from]
		delete(b.partition.contents, from)
		if cut != nil {
			panic(powerCut{})
		}
		b.partition.contents[fmt.Sprintf("%s+%d-%d.conf", from[:strings.LastIndex(from, "+")], max(i.triesLeft-1, 0), i.triesDone+1)] = content
	}
	return bootedKernel{kernel: i.kernel, cmdline: i.cmdline}, true
}

// compareVersions implements systemd's strverscmp_improved. The newer of two versions compares as
// greater.
func compareVersions(a, b string) int {
	isIgnored := func(r rune) bool { return !strings.ContainsRune("~-^.", r) && !isDigit(r) && !isLetter(r) }
	for {
		a, b = strings.TrimLeftFunc(a, isIgnored), strings.TrimLeftFunc(b, isIgnored)
		for _, separator := range []string{"~", "", "-", "^", "."} {
			if separator == "" {
				if a == "" || b == "" {
					return cmp.Compare(len(a), len(b))
				}
				continue
			}
			restA, inA := strings.CutPrefix(a, separator)
			restB, inB := strings.CutPrefix(b, separator)
			if inA != inB {
				return boolToInt(inB) - boolToInt(inA)
			}
			a, b = restA, restB
		}
		kind := isLetter
		if startsWith(a, isDigit) || startsWith(b, isDigit) {
			kind = isDigit
		}
		restA, restB := strings.TrimLeftFunc(a, kind), strings.TrimLeftFunc(b, kind)
		partA, partB := a[:len(a)-len(restA)], b[:len(b)-len(restB)]
		if c := compareSegments(partA, partB, kind('0')); c != 0 {
			return c
		}
		a, b = restA, restB
	}
}

func compareSegments(a, b string, isNumeric bool) int {
	if !isNumeric {
		return strings.Compare(a, b)
	}
	short := func(s string) string { return strings.TrimLeft(s, "0") }
	return cmp.Or(cmp.Compare(boolToInt(a != ""), boolToInt(b != "")), cmp.Compare(len(short(a)), len(short(b))), strings.Compare(short(a), short(b)))
}

func startsWith(s string, kind func(rune) bool) bool { return s != "" && kind(rune(s[0])) }
func isDigit(r rune) bool                            { return r >= '0' && r <= '9' }
func isLetter(r rune) bool                           { return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' }
