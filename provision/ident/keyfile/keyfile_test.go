package keyfile

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/statedir"
)

var testKey = identtest.Key[byte]

func flipBits(file []byte, at int, mask byte) []byte {
	file = slices.Clone(file)
	file[at] ^= mask
	return file
}

// A box's private key is recovered whenever the primary or the backup key file contains it, and no
// other key is ever mistaken for it.
func TestRecover(t *testing.T) {
	mine, other := testKey(1), testKey(2)
	good, wrong := Encode(mine), Encode(other)
	me, both := []ident.BoxID{mine.BoxID()}, []ident.BoxID{other.BoxID(), mine.BoxID()}
	validButWrong := flipBits(good, seedOffsetInPEM+2, 1)
	if key, err := Decode(validButWrong); err != nil || key.BoxID() == mine.BoxID() {
		t.Fatalf("that flip gives no other key: %v", err)
	}
	for name, c := range map[string]struct {
		primary, backup []byte
		owners, members []ident.BoxID
		found           bool
	}{
		"no spare yet":                      {good, nil, me, both, true},
		"spare of an earlier life":          {good, wrong, me, me, true},
		"the same, and no state":            {good, wrong, nil, me, true},
		"missing":                           {nil, good, me, both, true},
		"a friend's":                        {wrong, good, me, both, true},
		"a friend's, and no state":          {wrong, good, nil, both, true},
		"flipped into another key":          {validButWrong, nil, me, both, true},
		"missing, and the spare flipped":    {nil, validButWrong, nil, both, true},
		"cut behind the seed":               {good[:seedOffsetInPEM+seedBase64Len-1], nil, me, nil, true},
		"both agree, and nothing else says": {good, good, nil, nil, true},
		"cut in the seed":                   {good[:seedOffsetInPEM+20], nil, me, both, false},
		"both missing":                      {nil, nil, me, both, false},
		"both a friend's":                   {wrong, wrong, me, both, false},
		"only a spare of an earlier life":   {nil, wrong, nil, me, false},
		"they differ, and nothing says":     {validButWrong, good, nil, nil, false},
	} {
		got, err := FilePair{primaryContent: c.primary, backupContent: c.backup}.Recover(slices.Values(c.owners), c.members)
		if c.found && (err != nil || got.BoxID() != mine.BoxID()) || !c.found && !errors.Is(err, ErrKeyLost) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// A single corrupt byte at any position does not lose the key.
func FuzzOneBadByte(f *testing.F) {
	mine := testKey(7)
	good := Encode(mine)
	for at := range good {
		f.Add(uint8(at), byte(0x80))
	}
	f.Add(uint8(seedOffsetInPEM+seedBase64Len-1), byte(1))
	f.Fuzz(func(t *testing.T, at uint8, mask byte) {
		c := FilePair{primaryContent: flipBits(good, int(at)%len(good), mask)}
		if got, err := c.Recover(slices.Values([]ident.BoxID{mine.BoxID()})); err != nil || got.BoxID() != mine.BoxID() {
			t.Error(got, err)
		}
	})
}

func TestLoadOrGenerate_IgnoresStaleBackup(t *testing.T) {
	if got, err := (FilePair{backupContent: Encode(testKey(1))}).LoadOrGenerate(); err != nil || got.BoxID() == testKey(1).BoxID() {
		t.Error(got, err)
	}
}

func TestStore_QuarantinesOtherKey(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(Read(dir).Store(testKey(2)), Read(dir).Store(testKey(1)), Read(dir).Store(testKey(1))); err != nil {
		t.Fatal(err)
	}
	if c := Read(dir); !containsKey(c.primaryContent, testKey(1)) || !containsKey(c.backupContent, testKey(1)) {
		t.Error("the key is not there twice")
	}
	quarantined, _ := filepath.Glob(filepath.Join(dir, statedir.KeyFile+statedir.SuffixQuarantined+"*"))
	if len(quarantined) != 1 {
		t.Fatalf("aside: %q", quarantined)
	}
	if b, _ := os.ReadFile(quarantined[0]); !containsKey(b, testKey(2)) {
		t.Error("the other key is gone")
	}
}
