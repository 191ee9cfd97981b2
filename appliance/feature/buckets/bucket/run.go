package bucket

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Run is one period in which a runner or a box holds the lease of a service.
type Run struct {
	ID  string // the ETag of the lease
	Key Key    // the temporary access key of the service's program
	// TokenID is the ID of the runner's token, which Key.Account owns. It is empty without a runner.
	TokenID string
}

// PublishRun stores the key of a run in the service's bucket, so that every box accepts it for as
// long as the run holds the lease. Repeating the call writes nothing, unless the run has a new
// secret because it continues after a power cut.
func (b Buckets) PublishRun(ctx context.Context, run Run) error {
	sp := b.node.Space(run.Key.Bucket)
	stored, err := sp.GetObject(ctx, catalog.RunKeyName, raftnode.LocalRead)
	if stored.ETag == run.ID && string(stored.Metadata["secret"]) == run.Key.Secret || b.node.CircleFormatLevel() < catalog.RunKeyMinFormatLevel {
		return nil
	} else if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	lockout, _ := b.credentialState(run)
	_, err = sp.WriteObjects(ctx, run.Key.Account, raftnode.ObjectWrite{
		Conditions: []catalog.ObjectCondition{{Name: catalog.LeaseName, ETag: run.ID}},
		Put: &catalog.Object{Name: catalog.RunKeyName, ETag: run.ID, Metadata: map[string][]byte{
			"id": []byte(run.Key.ID), "secret": []byte(run.Key.Secret), "token": []byte(run.TokenID), "lockout": []byte(lockout),
		}},
	})
	return err
}

// credentialState returns a text that changes with each theft and split, and reports whether the
// token of the run's runner has been revoked.
func (b Buckets) credentialState(run Run) (lockout string, isRevoked bool) {
	err := b.node.ViewCircleState(func(v circlestate.View) error {
		owner, _ := v.Account(run.Key.Account)
		isRevoked = run.TokenID != "" && !slices.ContainsFunc(owner.AppPasswords, func(p circlestate.AppPassword) bool { return p.ID == run.TokenID })
		lockout = strconv.FormatUint(v.Roster().LastLockoutRev(), 10)
		return nil
	})
	return lockout, isRevoked || err != nil
}

// LookupRun returns the latest run of a service that has or had one of the names, if its key has the
// given ID. Otherwise it returns [ErrNoSuchKey]. The caller must check that the run holds the lease.
func (b Buckets) LookupRun(ctx context.Context, names []string, keyID string, c raftnode.Consistency) (Run, error) {
	all, _ := b.All() // without a circle, there are no services
	for _, s := range all {
		if !s.IsService || !slices.Contains(names, s.Name) && (s.FormerName == "" || !slices.Contains(names, s.FormerName)) {
			continue
		}
		o, err := b.node.Space(s.ID).GetObject(ctx, catalog.RunKeyName, c)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return Run{}, err
		}
		run := Run{ID: o.ETag, TokenID: string(o.Metadata["token"])}
		run.Key = Key{ID: string(o.Metadata["id"]), Secret: string(o.Metadata["secret"]), Account: o.Author, Bucket: s.ID}
		if run.TokenID == "" { // a hosted program acts for whoever owns the service now, even a removed user
			run.Key.Account = s.OwnerID
		}
		if lockout, isRevoked := b.credentialState(run); err == nil && run.Key.ID == keyID && !isRevoked {
			run.Key.IsExposed = lockout != string(o.Metadata["lockout"])
			return run, nil
		}
	}
	return Run{}, ErrNoSuchKey
}
