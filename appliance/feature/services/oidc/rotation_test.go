package oidc

import (
	"fmt"
	"math"
	"testing"

	"redhen/appliance/account/vault"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

func TestRotationLog_AllowsOnlyTheNewestToken(t *testing.T) {
	var log rotationLog
	for i, step := range []struct {
		generation uint32
		at         int64
		want       bool
	}{{0, 100, true}, {0, 110, true}, {0, 111, false}, {1, 112, true}, {0, 112, false}, {5, 113, true}, {4, 113, false}} {
		if _, got := log.record(nil, tokenUse{"robin", 7, step.generation, step.at}); got != step.want {
			t.Errorf("step %d: allowed = %t", i, got)
		}
	}
}

func TestMergeUses_KeepsOtherUsersAndFitsIntoTheVault(t *testing.T) {
	const now = 1 << 33
	uses := []tokenUse{{"robin", 1, 1, now - 1}}
	for i := range uint32(2 * maxUses) {
		uses = append(uses, tokenUse{"anna", i, 1, now})
	}
	if got := mergeUses([]byte("damaged"), uses, now); len(got) != maxUsesPerUser+1 || got[maxUsesPerUser] != uses[0] {
		t.Errorf("one user's logins left %d uses", len(got))
	}
	for i := range uses {
		uses[i] = tokenUse{ident.AccountID(fmt.Sprintf("%016x", i)), math.MaxUint32, math.MaxUint32, now}
	}
	if size := len(wire.MustMarshal(mergeUses(nil, uses, now))); size > vault.MaxValueSize {
		t.Errorf("a full list has %d bytes", size)
	}
}

// Only one text decodes to a given login, so the signature covers the whole token.
func FuzzDecodeLogin(f *testing.F) {
	valid := login{ID: newLoginID(), Scopes: scopeOpenID}.encode()
	for _, seed := range []string{valid, valid + "AA", valid + "\n", valid[1:], "", "~"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, ok := decodeLogin(text); ok && len(text) != len(valid) || !ok && text == valid {
			t.Errorf("decodeLogin(%q) reports %t", text, ok)
		}
	})
}
