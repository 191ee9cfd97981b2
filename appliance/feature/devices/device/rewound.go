package device

import (
	"context"
	"encoding/hex"
	"maps"
	"path"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

// The catalog lists the files that rewinds have removed only until they are purged. The code in this
// file turns them into problems, and copies them to the ledger before that can happen.

// purgeableAge is the age at which the periodic scan copies a rewound file to the ledger. A full
// disk may purge the file a day later.
const purgeableAge = 13 * day

func contentKey(f manifest.Fingerprint) string { return hex.EncodeToString(f.Sum[:]) }

// rewoundProblems returns the problems that files mean for one device. A file whose device is not
// recorded may be from any device that its author had at the time.
func rewoundProblems(files []catalog.RewoundFile, account ident.AccountID, device string, createdAt int64) (list []Problem) {
	for _, f := range files {
		mayBeFromDevice := string(f.Device) == device || f.Device == "" && f.RewoundAt > createdAt
		if f.Author == account && mayBeFromDevice && isPhoto(path.Base(f.Path)) {
			list = append(list, Problem{Kind: Rewound, Path: printable(f.Path), At: f.RewoundAt, Content: contentKey(f.Content)})
		}
	}
	return list
}

// rewoundFiles returns what rewinds have removed from a space, unless the space has been deleted.
func (t *Tracker) rewoundFiles(ctx context.Context, id ident.ShardID) ([]catalog.RewoundFile, error) {
	var exists bool
	err := t.cfg.ViewCircleState(func(v circlestate.View) error {
		sp, ok := v.Space(id)
		exists = ok && sp.DeletedAt == 0
		return nil
	})
	if err != nil || !exists {
		return nil, err
	}
	return t.cfg.OpenSpace(id).RewoundFiles(ctx)
}

// addRewinds adds to the check of each device the photos that the catalogs list as rewound.
func (t *Tracker) addRewinds(ctx context.Context, acc circlestate.Account, devices []Status, checks []Check) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	bySpace := map[ident.ShardID][]catalog.RewoundFile{}
	for i, s := range devices {
		var files []catalog.RewoundFile
		for _, id := range checks[i].Spaces {
			if _, isRead := bySpace[id]; !isRead {
				list, err := t.rewoundFiles(ctx, id)
				if err != nil {
					checks[i].IsWaiting = true // nothing is confirmed
					continue
				}
				bySpace[id] = list
			}
			files = append(files, bySpace[id]...)
		}
		open := t.openRewound(files, acc, s.ID)
		if s.IsPhoneApp {
			open = append(open, t.openRewound(files, acc, FormerDevices(acc.ID))...)
		}
		checks[i].addProblems(open, len(open), len(open))
	}
}

// openRewound returns the unreviewed problems that files mean for a device, or for [FormerDevices].
func (t *Tracker) openRewound(files []catalog.RewoundFile, acc circlestate.Account, device string) []Problem {
	if len(files) == 0 {
		return nil
	}
	var list []Problem
	if i := slices.IndexFunc(acc.AppPasswords, func(p circlestate.AppPassword) bool { return p.ID == device }); i >= 0 {
		list = rewoundProblems(files, acc.ID, device, acc.AppPasswords[i].CreatedAt)
	} else {
		list = formerRewoundProblems(files, acc)
	}
	reviewedAt := t.Settings(acc.ID, device).ReviewedAt
	return slices.DeleteFunc(list, func(p Problem) bool { return p.At <= reviewedAt })
}

// RememberRewinds records the photos that rewinds have removed from a space, before its trash is
// emptied.
func (t *Tracker) RememberRewinds(ctx context.Context, sp circlestate.Space) {
	t.rememberRewinds(ctx, sp.ID, 0)
}

// rememberOldRewinds records the rewound photos that could soon be purged without a user's action.
func (t *Tracker) rememberOldRewinds(ctx context.Context) {
	spaces := map[ident.ShardID]bool{}
	for _, acc := range t.accounts() {
		spaces[acc.PersonalSpace] = true
		for _, p := range acc.AppPasswords {
			for _, id := range t.ledger.get(p.ID).Activity.OtherSpaces {
				spaces[id] = true
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(spaces)) {
		t.rememberRewinds(ctx, id, purgeableAge)
	}
}

func (t *Tracker) rememberRewinds(ctx context.Context, id ident.ShardID, minAge time.Duration) {
	if !t.HasFormatLevel() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, trashScanTimeout)
	defer cancel()
	files, err := t.rewoundFiles(ctx, id)
	if err != nil {
		t.cfg.Logger.Debug("cannot read the rewound files", "shard", id, "err", err)
	}
	files = slices.DeleteFunc(files, func(f catalog.RewoundFile) bool {
		return minAge > 0 && t.cfg.Now().Sub(time.UnixMilli(f.RewoundAt)) < minAge
	})
	if len(files) == 0 {
		return
	}
	for _, acc := range t.accounts() {
		for _, device := range acc.AppPasswords {
			t.rememberProblems(acc.ID, device.ID, rewoundProblems(files, acc.ID, device.ID, device.CreatedAt))
		}
		t.rememberProblems(acc.ID, FormerDevices(acc.ID), formerRewoundProblems(files, acc))
	}
	t.ledgerChanged(true)
}

// rememberProblems adds rewound photos to the ledger, unless it has them or they were reviewed.
func (t *Tracker) rememberProblems(account ident.AccountID, device string, problems []Problem) {
	if len(problems) == 0 {
		return
	}
	known, reviewedAt := t.ledger.get(device).Problems, t.Settings(account, device).ReviewedAt
	for _, p := range problems {
		if p.At > reviewedAt && known[p.key()] != p {
			t.ledger.update(account, device, func(d *deviceLedger) { d.addProblem(p) })
		}
	}
}

// clearRewound ends the problems of the rewound photos whose content a device has uploaded again.
func (t *Tracker) clearRewound(ctx context.Context, files *space.FS, device, p string) {
	var hasRewound bool
	for _, problem := range t.ledger.get(device).Problems {
		hasRewound = hasRewound || problem.Kind == Rewound
	}
	if !hasRewound {
		return
	}
	content, err := files.Fingerprint(ctx, p)
	if err != nil {
		return
	}
	t.ledger.update(files.Account(), device, func(d *deviceLedger) {
		maps.DeleteFunc(d.Problems, func(_ string, problem Problem) bool { return problem.Content == contentKey(content) })
	})
}
