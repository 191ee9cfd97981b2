package device

import (
	"context"
	"path"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// A phone that is connected again gets a new app password, and no box can tell that it is the same
// phone. The code in this file makes the photos that are missing under one password withhold the
// date of every phone.

// FormerDevices returns the ID under which the problems of an account's disconnected devices are
// recorded and reviewed.
func FormerDevices(id ident.AccountID) string { return "former." + string(id) }

// keepFormerProblems moves the missing photos of an account's disconnected devices to the ledger's
// entry for [FormerDevices].
func (t *Tracker) keepFormerProblems(acc circlestate.Account) {
	former := FormerDevices(acc.ID)
	for _, device := range t.ledger.devicesOf(acc.ID) {
		problems := t.ledger.get(device).Problems
		if len(problems) == 0 || t.isConnected(acc.ID, device) {
			continue
		}
		now := t.problemTime(acc.ID, former)
		t.ledger.update(acc.ID, former, func(d *deviceLedger) {
			for _, p := range problems {
				if p.Kind != Rewound {
					p.At = now // no earlier review of the former devices has shown it
				}
				if p.isPhoto() {
					d.addProblem(p)
				}
			}
		})
		t.ledger.update(acc.ID, device, func(d *deviceLedger) { d.Problems = nil })
		t.ledgerChanged(false)
	}
}

func (p Problem) isPhoto() bool { return isPhoto(path.Base(p.Path)) }

// formerRewoundProblems returns the problems for the photos that came from disconnected devices and
// went to the trash. A reverted photo does not count, because ransomware leaves many of those.
func formerRewoundProblems(files []catalog.RewoundFile, acc circlestate.Account) (list []Problem) {
	for _, f := range files {
		device := string(f.Device)
		isAppPassword := device != "" && !strings.Contains(device, ".")
		if f.IsRemoved && isAppPassword && !hasDevice(acc, device) {
			list = append(list, rewoundProblems([]catalog.RewoundFile{f}, acc.ID, device, 0)...)
		}
	}
	return list
}

// addOtherPhones notes in the check of each phone which other phones have missing photos.
func addOtherPhones(devices []Status, checks []Check) {
	for i, s := range devices {
		c := checks[i]
		mayLackPhotos := c.ProblemCount > len(c.Problems) || slices.ContainsFunc(c.Problems, Problem.isPhoto)
		if !s.IsPhoneApp || !mayLackPhotos {
			continue
		}
		for j := range checks {
			if j != i {
				checks[j].PhonesWithProblems = append(checks[j].PhonesWithProblems, s.Name)
			}
		}
	}
}

// MarkPhoneReviewed is like [Tracker.MarkReviewed], for a phone. Its review includes the problems of
// [FormerDevices].
func (t *Tracker) MarkPhoneReviewed(ctx context.Context, id ident.AccountID, device string, until int64) error {
	if err := t.MarkReviewed(ctx, id, FormerDevices(id), until); err != nil {
		return err
	}
	return t.MarkReviewed(ctx, id, device, until)
}
