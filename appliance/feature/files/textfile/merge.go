package textfile

import (
	"cmp"
	"slices"
	"strings"
)

// maxMergeLines is the number of lines in the longest text that [Merge] accepts.
const maxMergeLines = 100_000

// Merge combines two texts that were edited from the same base, line by line. Changes to adjacent
// lines do not conflict. If both add lines at the same place, those of theirs come first. Line endings
// do not matter, and those of the result are "\n".
//
// Merge reports false if the texts change the same line differently, if one adds lines inside a
// passage that the other has removed, if base is empty, or if comparing them would cost too much.
func Merge(base, theirs, mine string) (string, bool) {
	table := lineTable{ids: map[string]int{}}
	var texts [3][]int
	for i, text := range []string{base, theirs, mine} {
		texts[i] = table.split(text)
		if len(texts[i]) > maxMergeLines {
			return "", false
		}
	}
	theirChanges, hasTheirs := findChanges(texts[0], texts[1])
	myChanges, hasMine := findChanges(texts[0], texts[2])
	if base == "" || !hasTheirs || !hasMine {
		return "", false
	}
	changes, ok := table.combine(theirChanges, myChanges)
	if !ok {
		return "", false
	}
	// The last line ending is merged by itself, so that adding a line does not change the one before.
	hasFinalNewline := endsInNewline(mine)
	if hasFinalNewline == endsInNewline(base) {
		hasFinalNewline = endsInNewline(theirs)
	}
	return table.join(applyChanges(texts[0], changes), hasFinalNewline), true
}

func endsInNewline(text string) bool {
	return strings.HasSuffix(text, "\n") || strings.HasSuffix(text, "\r")
}

// lineTable numbers the distinct lines of several texts.
type lineTable struct {
	ids   map[string]int
	lines []string
}

// split returns the numbers of the lines of text. It stops once there are more than maxMergeLines.
func (t *lineTable) split(text string) (ids []int) {
	for line := range lines(text) {
		id, isKnown := t.ids[line]
		if !isKnown {
			id = len(t.lines)
			t.ids[line] = id
			t.lines = append(t.lines, line)
		}
		ids = append(ids, id)
		if len(ids) > maxMergeLines {
			break
		}
	}
	return ids
}

func (t *lineTable) join(ids []int, hasFinalNewline bool) string {
	var out strings.Builder
	for i, id := range ids {
		out.WriteString(t.lines[id])
		isLast := i == len(ids)-1
		if !isLast || hasFinalNewline || t.lines[id] == "" {
			out.WriteByte('\n')
		}
	}
	return out.String()
}

// change replaces the lines of the base from start up to end.
type change struct {
	start, end int
	lines      []int
}

func (c change) isInsertion() bool { return c.start == c.end }

// findChanges returns the changes that turn base into edited, in order.
func findChanges(base, edited []int) (changes []change, ok bool) {
	i := 0
	for i < min(len(base), len(edited)) && base[i] == edited[i] {
		i++
	}
	for min(len(base), len(edited)) > i && base[len(base)-1] == edited[len(edited)-1] {
		base = base[:len(base)-1]
		edited = edited[:len(edited)-1]
	}
	steps, ok := align(base[i:], edited[i:])
	if !ok {
		return nil, false
	}
	j := i
	pending := change{start: i, end: i}
	for _, s := range steps {
		isKept := s == stepPair && base[i] == edited[j]
		if s != stepInsert {
			i++
		}
		if s != stepDelete {
			j++
		}
		if isKept {
			changes = appendChange(changes, pending)
			pending = change{start: i, end: i}
			continue
		}
		pending.end = i
		if s != stepDelete {
			pending.lines = append(pending.lines, edited[j-1])
		}
	}
	return appendChange(changes, pending), true
}

// appendChange appends c. If c keeps the number of lines, each of them becomes a change of its own.
func appendChange(changes []change, c change) []change {
	if len(c.lines) != c.end-c.start {
		return append(changes, c)
	}
	for i := range c.lines {
		changes = append(changes, change{c.start + i, c.start + i + 1, c.lines[i : i+1]})
	}
	return changes
}

// combine returns the changes of both texts in order, or false if two of them conflict.
func (t *lineTable) combine(theirs, mine []change) (combined []change, ok bool) {
	all := slices.Concat(theirs, mine)
	slices.SortStableFunc(all, func(a, b change) int { return cmp.Or(a.start-b.start, a.end-b.end) })
	for _, next := range all {
		if len(combined) == 0 {
			combined = append(combined, next)
			continue
		}
		last := &combined[len(combined)-1]
		isSamePlace := last.start == next.start && last.end == next.end
		switch {
		case isSamePlace && slices.Equal(last.lines, next.lines):
		case isSamePlace && next.isInsertion() && isSubsequence(next.lines, last.lines):
		case isSamePlace && next.isInsertion() && isSubsequence(last.lines, next.lines):
			*last = next
		case next.start < last.end, t.wouldRepeatLine(*last, next):
			return nil, false
		default:
			combined = append(combined, next)
		}
	}
	return combined, true
}

// wouldRepeatLine reports whether an insertion touches another change that has one of its lines too.
// Both may then mean the same line, as when a save is repeated because its response was lost.
func (t *lineTable) wouldRepeatLine(first, second change) bool {
	hasInsertion := first.isInsertion() || second.isInsertion()
	if !hasInsertion || first.end != second.start {
		return false
	}
	added := map[int]bool{}
	for _, id := range first.lines {
		added[id] = strings.TrimSpace(t.lines[id]) != ""
	}
	return slices.ContainsFunc(second.lines, func(id int) bool { return added[id] })
}

func isSubsequence(part, whole []int) bool {
	for _, id := range whole {
		if len(part) > 0 && part[0] == id {
			part = part[1:]
		}
	}
	return len(part) == 0
}

func applyChanges(base []int, changes []change) (result []int) {
	next := 0
	for _, c := range changes {
		result = append(result, base[next:c.start]...)
		result = append(result, c.lines...)
		next = c.end
	}
	return append(result, base[next:]...)
}
