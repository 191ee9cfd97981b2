package relayauth

import (
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
)

func TestRegistry_ConnectsOnlyTheEndsOfABackupLink(t *testing.T) {
	a, b, outsider := identtest.Key(1), identtest.Key(2), identtest.Key(3)
	storing, anna, carl := identtest.Key(11).BoxID(), identtest.Key(12).BoxID(), identtest.Key(13).BoxID()
	s, chain := newRosterChain(t, a, b)
	other, otherChain := newRosterChain(t, outsider)
	r, now := New([]ident.CircleID{s.Circle(), other.Circle()}, 1000), time.Now()
	r.AddRosterChain(chain)
	r.AddRosterChain(otherChain)
	if r.SetBackupLinks(anna, []BackupLink{{storing, anna}}); r.MayUseRelay(anna) {
		t.Error("a stranger has registered a link")
	}
	r.SetBackupLinks(b.BoxID(), []BackupLink{{storing, anna}, {storing, carl}, {anna, outsider.BoxID()}})
	if !r.AllowCircuit(anna, storing, now) || !r.AllowCircuit(storing, anna, now) {
		t.Error("the ends of a link are not connected")
	}
	for _, to := range []ident.BoxID{carl, a.BoxID(), outsider.BoxID()} {
		if r.AllowCircuit(anna, to, now) {
			t.Errorf("a partner reaches %s", to.Short())
		}
	}
	if r.IsBoxOfTenantCircle(anna) || r.RegisterHostnames(anna, []string{"hens.test"}, now) == nil {
		t.Error("a partner has the rights of a box")
	}
	if r.RecordTraffic(storing, 1000, now); !r.IsOverQuota(a.BoxID(), now) || r.AllowCircuit(anna, storing, now) {
		t.Error("the link's traffic is not charged to the circle")
	}
	_, withoutB := newRosterChain(t, a, identtest.Key(4), identtest.Key(5))
	if r.AddRosterChain(withoutB); r.MayUseRelay(anna) {
		t.Error("a link outlives the membership of its box")
	}
}
