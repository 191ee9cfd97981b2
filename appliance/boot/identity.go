package boot

import (
	"context"
	"fmt"
	"time"

	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/monitor"
	"redhen/appliance/system/identity"
	"redhen/images/layout"
	"redhen/provision/p2p/localname"
	"redhen/provision/roster"
	"redhen/provision/sleep"
)

// identityRefreshInterval is the longest time between two updates of the identity record, the file
// from which a box learns its name and its circle's members when the circle state is unreadable.
const identityRefreshInterval = time.Hour

// maintainIdentityRecord keeps the identity record up to date until ctx is done. That file holds
// what the box must know about itself when the circle state is unreadable, such as its name and the
// members of its circle.
func (a *Appliance) maintainIdentityRecord(ctx context.Context) error {
	for {
		changed := a.core.Node.CircleChanged()
		if r := a.core.Circle.Roster(); r != nil {
			if err := a.identityRecord.Write(a.cfg.StateDir, a.core.Key, a.buildIdentityRecord(ctx, r)); err != nil {
				a.log.Warn("cannot write identity record", "err", err) // the disk may be full; the record is needed only after a failure
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(identityRefreshInterval): // poll as well, because the circle state sends no change signal when the keeper picks another language
		}
	}
}

func (a *Appliance) buildIdentityRecord(ctx context.Context, r *roster.State) identity.Record {
	me, _ := r.Box(a.core.BoxID)
	house, _ := r.House(me.House)
	p := identity.Record{Box: a.core.BoxID, Name: identity.DisplayName(house.Name, me.Name), MDNSLabels: localname.LabelsFor(r).BoxLabels(a.core.BoxID)}
	if a.cfg.ScreenAndLight.Screen != nil {
		p.ScreenLanguage = a.screenTranslator(ctx).Lang()
	}
	for _, b := range r.ActiveBoxes() {
		p.CircleMembers = append(p.CircleMembers, b.ID)
	}
	return p
}

// reportKeyRepair records in the event log that the box key was repaired at startup, if it was. It
// retries until the event is recorded or ctx is done.
func (a *Appliance) reportKeyRepair(ctx context.Context) error {
	key := fmt.Sprintf("%s %d", a.core.BoxID, time.Now().UnixMilli())
	for a.storage.identity.WasKeyRepaired {
		if info := a.BoxInfo(); info.IsClaimed && a.core.Status.LogEvent(ctx, eventlog.KeyRepairEvent(key, info.Name, info.HouseName)) == nil {
			break
		}
		if sleep.For(ctx, monitor.EventRetryDelay) != nil {
			return nil
		}
	}
	return nil
}

// reportPreviousHang records in the event log that the previous redhen process hung and was
// terminated, if that happened. It retries until the event is recorded or ctx is done.
func (a *Appliance) reportPreviousHang(ctx context.Context) error {
	at, hung := layout.ReadHangMarker(a.cfg.MachineFS)
	if !hung || !a.condition.waitForCircleState(ctx) || a.core.Node.WaitCircleStateApplied(ctx) != nil {
		return nil
	}
	a.log.Warn("redhen stopped responding and was restarted", "at", at)
	for {
		info := a.BoxInfo()
		if !info.IsClaimed {
			return nil // an unclaimed box has no event log
		}
		key := fmt.Sprintf("%s %d", info.ID, at.Unix())
		if a.core.Status.LogEvent(ctx, eventlog.HangEvent(key, info.Name, info.HouseName)) == nil {
			return nil
		}
		if sleep.For(ctx, monitor.EventRetryDelay) != nil {
			return nil
		}
	}
}
