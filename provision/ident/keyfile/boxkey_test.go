package keyfile

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/statedir"
)

func keyOf(b byte) ident.Key {
	key, _ := ident.KeyFromSeed(bytes.Repeat([]byte{b}, 32))
	return key
}

func flipped(file []byte, at int, by byte) []byte {
	file = slices.Clone(file)
	file[at] ^= by
	return file
}

// Rule: the key is found where a copy has it, and no other key is ever taken for it.
func TestFind(t *testing.T) {
	mine, other := keyOf(1), keyOf(2)
	good, wrong := Encode(mine), Encode(other)
	me, both := []ident.BoxID{mine.BoxID()}, []ident.BoxID{other.BoxID(), mine.BoxID()}
	parses := flipped(good, seedAt+2, 1)
	if key, err := Decode(parses); err != nil || key.BoxID() == mine.BoxID() {
		t.Fatalf("that flip gives no other key: %v", err)
	}
	for name, c := range map[string]struct {
		first, spare    []byte
		owners, members []ident.BoxID
		found           bool
	}{
		"no spare yet":                      {good, nil, me, both, true},
		"spare of an earlier life":          {good, wrong, me, me, true},
		"the same, and no state":            {good, wrong, nil, me, true},
		"missing":                           {nil, good, me, both, true},
		"a friend's":                        {wrong, good, me, both, true},
		"a friend's, and no state":          {wrong, good, nil, both, true},
		"flipped into another key":          {parses, nil, me, both, true},
		"missing, and the spare flipped":    {nil, parses, nil, both, true},
		"cut behind the seed":               {good[:seedAt+seedLetters-1], nil, me, nil, true},
		"both agree, and nothing else says": {good, good, nil, nil, true},
		"cut in the seed":                   {good[:seedAt+20], nil, me, both, false},
		"both missing":                      {nil, nil, me, both, false},
		"both a friend's":                   {wrong, wrong, me, both, false},
		"only a spare of an earlier life":   {nil, wrong, nil, me, false},
		"they differ, and nothing says":     {parses, good, nil, nil, false},
	} {
		got, err := Copies{first: c.first, spare: c.spare}.Find(slices.Values(c.owners), c.members)
		if c.found && (err != nil || got.BoxID() != mine.BoxID()) || !c.found && !errors.Is(err, ErrLost) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// Rule: one bad byte, wherever, costs no key.
func FuzzOneBadByte(f *testing.F) {
	mine := keyOf(7)
	good := Encode(mine)
	for at := range good {
		f.Add(uint8(at), byte(0x80))
	}
	f.Add(uint8(seedAt+seedLetters-1), byte(1))
	f.Fuzz(func(t *testing.T, at uint8, by byte) {
		c := Copies{first: flipped(good, int(at)%len(good), by)}
		if got, err := c.Find(slices.Values([]ident.BoxID{mine.BoxID()})); err != nil || got.BoxID() != mine.BoxID() {
			t.Error(got, err)
		}
	})
}

func TestASpareDoesNotOutliveItsLife(t *testing.T) {
	if got, err := (Copies{spare: Encode(keyOf(1))}).Fresh(); err != nil || got.BoxID() == keyOf(1).BoxID() {
		t.Error(got, err)
	}
}

func TestKeepThrowsNoKeyFileAway(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(Read(dir).Keep(keyOf(2)), Read(dir).Keep(keyOf(1)), Read(dir).Keep(keyOf(1))); err != nil {
		t.Fatal(err)
	}
	if c := Read(dir); !holds(c.first, keyOf(1)) || !holds(c.spare, keyOf(1)) {
		t.Error("the key is not there twice")
	}
	aside, _ := filepath.Glob(filepath.Join(dir, statedir.Key+statedir.DotDamaged+"*"))
	if len(aside) != 1 {
		t.Fatalf("aside: %q", aside)
	}
	if b, _ := os.ReadFile(aside[0]); !holds(b, keyOf(2)) {
		t.Error("the other key is gone")
	}
}
