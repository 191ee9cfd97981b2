//go:build e2e && night

package hosted

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"redhen/appliance/feature/encryption"
	"redhen/board/disk/fscrypt/fscrypttest"
)

// encrypt turns on disk encryption, and waits until all boxes are locked.
func (h *house) encrypt() {
	must(h.t, h.call(encryption.EnableLock.Route, encryption.LockRequest{KeeperLogin: h.keeper, Password: password}, nil))
	h.await("all boxes are encrypted", func() error {
		var s encryption.LockStatus
		err := h.call(encryption.GetLockStatus.Route, nil, &s)
		if slices.ContainsFunc(s.Boxes, func(b encryption.BoxLockStatus) bool { return b.State != "locked" }) {
			return fmt.Errorf("%+v", s.Boxes)
		}
		return err
	})
}

// The boxes are encrypted while the program runs. What it writes afterwards is on no disk in plain
// text, and is still there when its box has restarted.
func TestEncryption_HidesTheProgramsData(t *testing.T) {
	withInternet(t, func(n *internet) {
		houses := n.addHouses(2)
		mill, oak := houses[0], houses[1]
		volumes := []*fscrypttest.Volume{fscrypttest.Mount(t, 2<<30), fscrypttest.Mount(t, 2<<30)}
		for i, h := range houses {
			h.setUpBox(volumes[i].Dir)
		}
		formCircle(houses)
		a := installNotes(houses, runtime.GOARCH)
		a.allowEverywhere()
		const public, secret = "the hens are brown", "the eggs are behind the straw"
		must(t, mill.writeNote(public))
		if len(volumes[0].Search(public)) == 0 {
			t.Fatal("the search does not find a note on the unencrypted disk")
		}

		mill.encrypt()
		holder := a.awaitHolder(houses, "running")
		must(t, holder.writeNote(secret))
		a.move(holder)
		for i, h := range houses {
			h.box.Stop()
			volumes[i].Remount()
			if len(volumes[i].Search(secret)) > 0 {
				t.Errorf("the disk at %s reveals a note", h.name)
			}
			h.startBox()
			a.awaitHolder([]*house{h}, "ready", "running")
		}
		if got := oak.readNotes(); got != "guest: "+public+"\nguest: "+secret+"\n" {
			t.Errorf("the notes are %q", got)
		}
	})
}
