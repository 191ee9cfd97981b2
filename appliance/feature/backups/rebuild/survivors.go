package rebuild

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/sleep"
)

const (
	// survivorSearchTime limits the search for boxes that have survived. A restore waits for that search.
	survivorSearchTime = 45 * time.Second
	// survivorPollInterval is how often a restore that waits checks the search.
	survivorPollInterval = 100 * time.Millisecond
)

// DescribeHouses names the houses of the given boxes and their keepers, as of the snapshot. It
// is safe for concurrent use, also after [Box.Prepare].
func (c *Circle) DescribeHouses(tr *i18n.Translator, boxes []roster.Box) string {
	return circle.DescribeHouses(tr, c.Roster, boxes, c.userNames)
}

// readNewestCircle returns the circle of the newest snapshot that is not damaged.
func (b *Backup) readNewestCircle(ctx context.Context) (c *Circle, err error) {
	for _, s := range slices.Backward(b.Snapshots) {
		c, err = b.ReadCircle(ctx, s)
		if !errors.Is(err, errOtherDate) {
			break
		}
	}
	return c, err
}

// FindSurvivors probes all boxes of the snapshot for a limited time. It calls found, possibly
// concurrently, for each box that answers.
func (c *Circle) FindSurvivors(ctx context.Context, probe func(context.Context, ident.BoxID) bool, found func(roster.Box)) {
	ctx, cancel := context.WithTimeout(ctx, survivorSearchTime)
	defer cancel()
	var probes sync.WaitGroup
	for _, box := range c.Roster.ActiveBoxes() {
		probes.Go(func() {
			if probe(ctx, box.ID) {
				found(box)
			}
		})
	}
	probes.Wait()
}

// checkNoSurvivor waits for the search, and returns [ErrBoxOnline] as soon as a box has answered.
func (m *Manager) checkNoSurvivor(ctx context.Context) error {
	for {
		s := m.Status()
		if len(s.Survivors) > 0 {
			return ErrBoxOnline
		}
		if !s.IsSearching {
			return nil
		}
		if err := sleep.For(ctx, survivorPollInterval); err != nil {
			return err
		}
	}
}
