// Package collation has the one set of rules by which names are sorted, searched and
// shown, whatever letters they are written in: Photo 2 before Photo 10, Äpfel beside
// Apfel, Müller found by "muller", and no name that hides how it ends.
//
// Which names count as equal in a folder is another question; package catalog answers it.
package collation

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"
)

// Sort sorts things by their names. Each name is looked at once, so that a hundred
// thousand are sorted quickly; equal names keep their order.
func Sort[T any](list []T, name func(T) string) {
	type keyed struct {
		from, to int // its part of the arena
		item     T
	}
	var arena []byte
	all := make([]keyed, len(list))
	for i, item := range list {
		from := len(arena)
		arena = AppendSortKey(arena, name(item))
		all[i] = keyed{from, len(arena), item}
	}
	slices.SortFunc(all, func(a, b keyed) int {
		return cmp.Or(bytes.Compare(arena[a.from:a.to], arena[b.from:b.to]), cmp.Compare(a.from, b.from))
	})
	for i, k := range all {
		list[i] = k.item
	}
}

// Compare orders two names, as Sort does.
func Compare(a, b string) int { return bytes.Compare(AppendSortKey(nil, a), AppendSortKey(nil, b)) }

// AppendSortKey appends the sort key of a name: keys in the order of their bytes are names
// in the order of people. They are for one run of the program, and not to be stored.
//
// A key is that of the Unicode collation algorithm (UTS 10), in which each number stands
// for its value: the numbers of collate.Numeric have 0 behind 10. The dot of an ending comes
// before all else: "image.jpg", then "image (2).jpg".
func AppendSortKey(key []byte, name string) []byte {
	if isPrintableASCII(name) {
		return asciiTable().appendKey(key, name)
	}
	return appendUnicodeKey(key, name)
}

// extensionDotWeight is the weight of a dot that no digit follows: the least there is.
const extensionDotWeight = "\x00\x01"

// appendUnicodeKey has the collator make the key, and puts its numbers right.
func appendUnicodeKey(key []byte, name string) []byte {
	c := collatorPool.Get().(*collator)
	defer collatorPool.Put(c)
	c.buf.Reset()
	rest := c.KeyFromString(&c.buf, name)
	t := asciiTable()
	var number []byte
	for {
		weight, isDigit := nextPrimaryWeight(rest), false
		if d, ok := t.digitValue(weight); ok {
			number, isDigit = append(number, d), true
		}
		if !isDigit && len(number) > 0 {
			key, number = t.appendNumber(key, number), number[:0]
		}
		if len(weight) == 0 {
			return append(key, rest...)
		}
		rest = rest[len(weight):]
		if _, digitNext := t.digitValue(nextPrimaryWeight(rest)); !digitNext && bytes.Equal(weight, t.primary['.'][:]) {
			key = append(key, extensionDotWeight...)
		} else if !isDigit {
			key = append(key, weight...)
		}
	}
}

// nextPrimaryWeight is the weight of the next letter in a key of the collator: two bytes, or three when
// the first is above 0x7f; none when only accents and cases follow.
func nextPrimaryWeight(key []byte) []byte {
	switch {
	case len(key) < 2 || key[0] == 0 && key[1] == 0:
		return nil
	case key[0]&0x80 != 0:
		return key[:min(3, len(key))]
	}
	return key[:2]
}

// collatorPool holds those that are not in use: one cannot be used by two at once.
var collatorPool = sync.Pool{New: func() any { return &collator{Collator: collate.New(language.Und)} }}

type collator struct {
	*collate.Collator
	buf collate.Buffer
}

// asciiWeights is the letters of ASCII as the collator weighs them, for names that need no more:
// twenty times as quick.
type asciiWeights struct {
	primary    [128][2]byte // what letter it is
	tertiary   [128]byte    // small or large
	zeroWeight uint16       // the weight of 0; those of 1 to 9 follow
}

var asciiTable = sync.OnceValue(func() *asciiWeights {
	c := collate.New(language.Und)
	var buf collate.Buffer
	t := &asciiWeights{}
	for r := ' '; r < 0x7f; r++ {
		// Two bytes say which letter it is, then come 0 0, its accent, 0 0, and its case.
		k := c.KeyFromString(&buf, string(r))
		t.primary[r], t.tertiary[r] = [2]byte(k), k[len(k)-1]
	}
	t.zeroWeight = uint16(t.primary['0'][0])<<8 | uint16(t.primary['0'][1])
	return t
})

func isPrintableASCII(name string) bool {
	for i := range len(name) {
		if name[i] < ' ' || name[i] >= 0x7f {
			return false
		}
	}
	return true
}

// digitValue returns the value of a weight that is one of a digit's, in whatever script.
func (t *asciiWeights) digitValue(weight []byte) (byte, bool) {
	if len(weight) != 2 {
		return 0, false
	}
	d := (int(weight[0])<<8 | int(weight[1])) - int(t.zeroWeight)
	return byte(d), 0 <= d && d <= 9
}

// appendNumber appends a number, so that longer ones are greater: a mark, how many digits
// it has, and them. No byte but the mark's can be 0.
func (t *asciiWeights) appendNumber(key, digits []byte) []byte {
	digits = bytes.TrimLeft(digits, "\x00")
	key = append(key, byte(t.zeroWeight>>8), byte(t.zeroWeight), byte(min(len(digits), 250)+1))
	for _, d := range digits {
		key = append(key, d+1)
	}
	return key
}

func (t *asciiWeights) appendKey(key []byte, name string) []byte {
	key = slices.Grow(key, 5*len(name)+8)
	for i := 0; i < len(name); i++ {
		if name[i] == '.' && (i+1 == len(name) || name[i+1] < '0' || name[i+1] > '9') {
			key = append(key, extensionDotWeight...)
			continue
		}
		if c := name[i]; c < '0' || c > '9' {
			key = append(key, t.primary[c][0], t.primary[c][1])
			continue
		}
		var buf [16]byte
		number := buf[:0]
		for ; i < len(name) && '0' <= name[i] && name[i] <= '9'; i++ {
			number = append(number, name[i]-'0')
		}
		i--
		key = t.appendNumber(key, number)
	}
	key = append(key, 0, 0)
	for range len(name) {
		key = append(key, 0, 0x20) // no accent
	}
	key = append(key, 0, 0)
	for i := range len(name) {
		key = append(key, t.tertiary[name[i]])
	}
	return key
}
