package relayauth

import (
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
)

func TestRegistry_OnlyRelaysForUnlockIdentities(t *testing.T) {
	a, b, outsider := identtest.Key(1), identtest.Key(2), identtest.Key(3)
	id, nextID := identtest.Key(11).BoxID(), identtest.Key(12).BoxID()
	s, chain := newRosterChain(t, a, b)
	other, otherChain := newRosterChain(t, outsider)
	r, now := New([]ident.CircleID{s.Circle(), other.Circle()}, 1000), time.Now()
	r.AddRosterChain(otherChain)
	for name, c := range map[string]UnlockCertificate{
		"no certificate":   {},
		"another identity": SignUnlockIdentity(b, nextID),
		"another circle":   SignUnlockIdentity(outsider, id),
		"another signer":   {b.BoxID(), SignUnlockIdentity(outsider, id).Signature},
	} {
		if r.AuthenticateUnlockIdentity(id, c, chain) == nil || r.MayUseRelay(id) {
			t.Errorf("%s: accepted", name)
		}
	}
	if err := r.AuthenticateUnlockIdentity(id, SignUnlockIdentity(b, id), chain); err != nil {
		t.Fatal(err)
	}
	if !r.AllowCircuit(id, a.BoxID(), now) || !r.AllowCircuit(a.BoxID(), id, now) {
		t.Error("the unlock identity is not relayed within its circle")
	}
	if r.AllowCircuit(id, outsider.BoxID(), now) || r.AllowCircuit(outsider.BoxID(), id, now) {
		t.Error("the unlock identity is relayed to another circle")
	}
	if r.IsBoxOfTenantCircle(id) || r.RegisterHostnames(id, []string{"hens.test"}, now) == nil {
		t.Error("the unlock identity has the rights of a box")
	}
	if r.RecordTraffic(id, 1000, now); !r.IsOverQuota(a.BoxID(), now) {
		t.Error("the unlock identity's traffic is not charged to its circle")
	}
	if r.AuthenticateUnlockIdentity(nextID, SignUnlockIdentity(b, nextID), chain) != nil || r.MayUseRelay(id) {
		t.Error("a new unlock identity does not replace the old one")
	}
	_, withoutB := newRosterChain(t, a, identtest.Key(4), identtest.Key(5))
	if err := r.AddRosterChain(withoutB); err != nil {
		t.Fatal(err)
	}
	if r.MayUseRelay(nextID) || r.AuthenticateUnlockIdentity(nextID, SignUnlockIdentity(b, nextID), chain) == nil {
		t.Error("the unlock identity outlives the membership of its box")
	}
}
