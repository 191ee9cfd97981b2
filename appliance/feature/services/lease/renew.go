package lease

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// This file renews the lease. A write every few seconds would wear out SD cards, so the holder's box
// can instead send a heartbeat to the boxes that the lease lists as standbys. A standby adds its box
// to that list before it counts towards TakeoverDelay, and treats a heartbeat like a write. The
// holder reads the list with a linearizable read. A standby therefore either gets the heartbeat, or
// begins to count after the read. If a box does not confirm the heartbeat, the holder writes.

const (
	// HeartbeatMinFormatLevel is the level from which all boxes understand heartbeats.
	HeartbeatMinFormatLevel = 4
	// rewriteInterval is the longest time between two writes. A box that can no longer write loses
	// the lease after it.
	rewriteInterval = 10 * time.Minute
	// standbysMetadataKey names the metadata of the lease that lists the boxes of the standbys,
	// separated by spaces. It is absent if the holder writes every renewal.
	standbysMetadataKey = "standbys"
)

// Heartbeats carries renewals to other boxes.
type Heartbeats interface {
	// IsEnabled reports whether the circle has [HeartbeatMinFormatLevel] and this box can write.
	IsEnabled() bool
	// Send calls [Agent.ReceiveHeartbeat] for all agents of the service at a box, which may be this
	// one. It reports whether there is such an agent, and gives up after a few seconds.
	Send(ctx context.Context, to ident.BoxID) bool
}

// ReceiveHeartbeat tells a standby that the holder has just renewed the lease.
func (a *Agent) ReceiveHeartbeat() { a.lastHeartbeat.Store(new(time.Now())) }

// renew extends the lease, and reports whether the run still holds it.
func (a *Agent) renew(ctx context.Context, etag string) (bool, error) {
	var standbys []string
	if a.usesHeartbeats() && !a.Bucket.Partitioned() {
		current, err := a.Bucket.GetObject(ctx, catalog.LeaseName, raftnode.Linearizable)
		if list, ok := current.Metadata[standbysMetadataKey]; ok && err == nil && current.ETag == etag {
			listed := strings.Fields(string(list))
			standbys = a.sendHeartbeats(ctx, listed)
			// After heldUntil, a standby may already have decided to take over, which only a write stops.
			if len(standbys) == len(listed) && a.isHeld() && time.Since(a.lastWrite) < rewriteInterval {
				return true, nil
			}
		}
	}
	held, err := a.putIf(ctx, catalog.ObjectCondition{ETag: etag}, etag, standbys...)
	if !errors.Is(err, raftnode.ErrPartitioned) || !a.Bucket.Indispensable() {
		return held, err
	}
	// The box is cut off, but no majority can form without it, as with two houses. No other runner
	// can take the lease, so reading it is enough.
	current, err := a.Bucket.GetObject(ctx, catalog.LeaseName, raftnode.LocalRead)
	if errors.Is(err, catalog.ErrNotFound) {
		return false, nil
	}
	return current.ETag == etag, err
}

func (a *Agent) usesHeartbeats() bool { return a.Heartbeats != nil && a.Heartbeats.IsEnabled() }

// sendHeartbeats returns the boxes that have confirmed a heartbeat.
func (a *Agent) sendHeartbeats(ctx context.Context, boxes []string) []string {
	confirmed := make([]string, len(boxes))
	var requests sync.WaitGroup
	for i, box := range boxes {
		requests.Go(func() {
			if a.Heartbeats.Send(ctx, ident.BoxID(box)) {
				confirmed[i] = box
			}
		})
	}
	requests.Wait()
	return slices.DeleteFunc(confirmed, func(box string) bool { return box == "" })
}

// needsSubscription reports whether the holder could renew the lease without this box noticing.
func (a *Agent) needsSubscription(current catalog.Object) bool {
	list, ok := current.Metadata[standbysMetadataKey]
	return ok && !slices.Contains(strings.Fields(string(list)), string(a.Box))
}

// subscribe adds this box to the standbys of the lease, unless the lease has changed.
func (a *Agent) subscribe(ctx context.Context, current catalog.Object) error {
	object := catalog.Object{Name: catalog.LeaseName, ETag: current.ETag, Metadata: maps.Clone(current.Metadata)}
	object.Metadata[standbysMetadataKey] = slices.Concat(current.Metadata[standbysMetadataKey], []byte(" "+a.Box))
	_, err := a.writeIf(ctx, catalog.ObjectCondition{Version: current.Version}, raftnode.ObjectWrite{Put: &object})
	return err
}
