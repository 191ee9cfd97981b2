package hosting

import (
	"context"
	"crypto/rand"
	"errors"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/snapshot"
	"redhen/raftnode/fsm/circlestate"
)

// NewGoBack returns a request to go back to the snapshot chosen, in a form that a circle with the given
// format level can store. last is the request that the program's settings have now.
func NewGoBack(ctx context.Context, store objects.Store, chosen snapshot.Info, last circlestate.GoBack, level uint64) (circlestate.GoBack, error) {
	request := circlestate.GoBack{Snapshot: chosen.Seq, RequestID: rand.Text()}
	if level < circlestate.GoBackMergeMinFormatLevel {
		return request, nil
	}
	_, done, err := readHead(ctx, store)
	if err != nil && !errors.Is(err, snapshot.ErrDamaged) {
		return circlestate.GoBack{}, err
	}
	request.SnapshotTime = chosen.Time.UnixMilli()
	request.Sequence = max(last.Sequence, done.Sequence) + 1
	return request, nil
}

// readHead returns the newest snapshot, and the last request that was carried out on its data.
func readHead(ctx context.Context, store objects.Store) (snapshot.Info, circlestate.GoBack, error) {
	head, err := snapshot.Head(ctx, store)
	saved, _ := DecodeLabel(head.Label) // an unreadable label names no request
	return head, saved.GoBack, err
}

// FindSource returns the snapshot from which a program continues. That is the newest one, unless no box
// has carried out the request to go back yet.
//
// A merge can pair a request with the data of another history. The request no longer applies if that
// data has gone back for a later request, or has never had the snapshot.
func FindSource(ctx context.Context, store objects.Store, request circlestate.GoBack) (_ snapshot.Info, isGoingBack bool, _ error) {
	head, done, err := readHead(ctx, store)
	isSuperseded := request.SurvivesMerge() && done.Sequence > request.Sequence
	isPending := request.RequestID != "" && request.RequestID != done.RequestID && !isSuperseded
	if !isPending || err != nil && !errors.Is(err, snapshot.ErrDamaged) {
		return head, false, err
	}
	earlier, lookupErr := snapshot.Lookup(ctx, store, request.Snapshot)
	isOtherSnapshot := lookupErr == nil && earlier.Time.UnixMilli() != request.SnapshotTime
	isBeyondHead := errors.Is(lookupErr, snapshot.ErrNotFound) && request.Snapshot > head.Seq
	if request.SurvivesMerge() && (isOtherSnapshot || isBeyondHead) {
		return head, false, err
	}
	return earlier, true, lookupErr
}
