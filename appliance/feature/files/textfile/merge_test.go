package textfile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestMerge_Cases(t *testing.T) {
	const conflict = "conflict"
	// A space stands for a line ending.
	for _, c := range []struct{ name, base, theirs, mine, want string }{
		{"distant lines", "a b c ", "A b c ", "a b C ", "A b C "},
		{"adjacent lines", "a b c ", "A b c ", "a B c ", "A B c "},
		{"interleaved lines", "a b c d", "A b C d", "a B c D", "A B C D"},
		{"equal lines", "x x x x", "A x x D", "x B x x", "A B x D"},
		{"deletion beside a change", "a b c", "a c", "a b C", "a C"},
		{"adjacent deletions", "a b c", "b c", "a c", "c"},
		{"insertion beside a change", "a b", "a B", "a x b", "a x B"},
		{"insertion between changes", "a b", "A B", "a x b", "A x B"},
		{"added after the last line", "a b", "a B", "a b c", "a B c"},
		{"both add at the end", "a ", "a x", "a y", "a x y"},
		{"both add a paragraph", "a", "a  x", "a  y", "a  x  y"},
		{"one adds more than the other", "a", "a x", "a x y", "a x y"},
		{"the same change", "a b c", "A B c", "A b C", "A B C"},
		{"a line moves", "a b c d", "b c d a", "a b C d", "b C d a"},
		{"other line endings", "a\r\nb\r\n", "A\rb\r", "a\nB\n", "A B "},
		{"the same line", "a b", "A b", "x b", conflict},
		{"changed and deleted", "a b c", "a c", "a B c", conflict},
		{"changed and moved", "a b c d", "b c d a", "A b c d", conflict},
		{"added inside a deletion", "a b c d", "a d", "a b x c d", conflict},
		{"a repeated save", "a b", "a x B", "a x b", conflict},
		{"partly equal additions", "a", "a x y", "a x z", conflict},
		{"nothing in common", "", "a", "b", conflict},
	} {
		text := strings.NewReplacer(" ", "\n").Replace
		got, ok := Merge(text(c.base), text(c.theirs), text(c.mine))
		if !ok {
			got = conflict
		}
		if got != text(c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, text(c.want))
		}
	}
}

// TestMerge_RandomEdits gives each line to one of two people, and compares the merge with the text in
// which both have edited their lines. With odd seeds most lines are equal, and are only replaced,
// because nobody can tell which of two equal lines was deleted.
func TestMerge_RandomEdits(t *testing.T) {
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var base, want string
		var edited [2]string
		for i := range 1 + random.IntN(80) {
			line, kinds := fmt.Sprintln("line", i), 6
			if seed%2 == 1 {
				line, kinds = fmt.Sprintln("line", random.IntN(2)), 3
			}
			changed := fmt.Sprintln("new", i)
			result := []string{line, line, changed, "", changed + "and " + changed, changed + line}[random.IntN(kinds)]
			editor := random.IntN(2)
			base += line
			want += result
			edited[editor] += result
			edited[1-editor] += line
		}
		got, ok := Merge(base+"end", edited[0]+"end", edited[1]+"end")
		if !ok || !isSameApartFromNewLineOrder(got, want+"end") {
			t.Fatalf("seed %d: got %q, %v\nwant %q", seed, got, ok, want+"end")
		}
		if seed%2 == 1 && got != want+"end" {
			t.Fatalf("seed %d: got %q\nwant %q", seed, got, want+"end")
		}
	}
}

// isSameApartFromNewLineOrder reports whether two texts differ only in the order of adjacent new lines.
func isSameApartFromNewLineOrder(a, b string) bool {
	normalize := func(text string) []string {
		all, start := strings.Split(text, "\n"), 0
		for i, line := range all {
			if !strings.Contains(line, "new") {
				slices.Sort(all[start:i])
				start = i + 1
			}
		}
		return all
	}
	return slices.Equal(normalize(a), normalize(b))
}

func TestMerge_BoundsItsCost(t *testing.T) {
	numbered := func(prefix string, count int) string {
		var b strings.Builder
		for i := range count {
			fmt.Fprintln(&b, prefix, i)
		}
		return b.String()
	}
	long := numbered("a", maxMergeLines-3)
	if got, ok := Merge(long, "first\n"+long+"last\n", strings.Replace(long, "a 500\n", "b\n", 1)); !ok || !strings.Contains(got, "a 499\nb\n") {
		t.Error("a few changes in a long text are not merged")
	}
	if _, ok := Merge(long, numbered("b", maxMergeLines-3), long); ok {
		t.Error("a long text was compared although every line has changed")
	}
	if _, ok := Merge("a\n", "a\n", strings.Repeat("\n", maxMergeLines+1)); ok {
		t.Error("too many lines were compared")
	}
}

// FuzzMerge checks that a merge invents no line, loses no new line, and returns a one-sided edit as it is.
func FuzzMerge(f *testing.F) {
	f.Add("a\nb\nc\n", "A\nb\nc\n", "a\nB\nc\nd")
	f.Add("x\r\nx\r\n\r\n", "x\rx\rx", "\n\nx\n")
	f.Add("a", "", "a\nb")
	f.Fuzz(func(t *testing.T, base, theirs, mine string) {
		if base == "" || len(base)+len(theirs)+len(mine) > 1500 {
			return
		}
		unixText := func(text string) string { return File{Text: text}.UnixText() }
		for _, pair := range [][2]string{{base, mine}, {mine, base}, {mine, mine}} {
			if got, ok := Merge(base, pair[0], pair[1]); !ok || got != unixText(mine) {
				t.Fatalf("Merge(%q, %q, %q) = %q, %v", base, pair[0], pair[1], got, ok)
			}
		}
		merged, ok := Merge(base, theirs, mine)
		if !ok {
			return
		}
		has := func(text, wanted string) bool {
			for line := range lines(text) {
				if line == wanted {
					return true
				}
			}
			return false
		}
		for line := range lines(merged) {
			if !has(theirs, line) && !has(mine, line) {
				t.Errorf("%q has the line %q", merged, line)
			}
		}
		for _, text := range []string{theirs, mine} {
			for line := range lines(text) {
				if !has(base, line) && !has(merged, line) {
					t.Errorf("%q lacks the line %q", merged, line)
				}
			}
		}
	})
}

func TestReplaceByte_KeepsEveryOtherByte(t *testing.T) {
	for before, want := range map[string]string{
		"\ufeffa\r\nüb\na\r\n":              "\ufeffa\r\nüx\na\r\n",
		"Gr\xfc\xdfe\r\xfcb sch\xf6n":       "Gr\xfc\xdfe\r\xfcx sch\xf6n",
		"\xff\xfe\r\x00\n\x00\xfc\x00b\x00": "\xff\xfe\r\x00\n\x00\xfc\x00x\x00",
	} {
		file, err := Decode([]byte(before))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := file.ReplaceByte(1, len("ü"), 'x'); string(got) != want || err != nil {
			t.Errorf("%q: got %q, %v", before, got, err)
		}
	}
}
