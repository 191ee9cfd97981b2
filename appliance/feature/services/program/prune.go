package program

import (
	"cmp"
	"context"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const pruneInterval = 6 * time.Hour

// Prune runs until ctx is done. At the circle's leader, it deletes the images and the secrets that neither
// a service nor its snapshots need. At every box, it deletes the old layers of failed installations.
func (m *Manager) Prune(ctx context.Context, isLeader func(context.Context) bool) error {
	for delay := 10 * time.Minute; sleep.For(ctx, delay) == nil; delay = pruneInterval {
		m.layerCache("").Prune()
		services, _ := m.cfg.Services.List() // without a circle there are no services
		for _, s := range services {
			if !s.DeletedAt.IsZero() || !isLeader(ctx) {
				continue
			}
			if err := m.pruneService(ctx, s); err != nil {
				m.cfg.Logger.Debug("cannot delete unused images and secrets", "service", s.Name, "err", err)
			}
		}
	}
	return nil
}

func (m *Manager) pruneService(ctx context.Context, s service.Service) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute) // the barrier waits for unreachable houses
	defer cancel()
	store := m.store(s)
	barrierErr := store.Barrier(ctx)
	history, err := snapshot.History(ctx, store)
	if err = cmp.Or(barrierErr, err); err != nil {
		return err
	}
	images := cmp.Or(s.Program, &circlestate.Program{}).Images()
	var secrets []string
	for _, label := range snapshot.Labels(history) {
		p, _ := hosting.DecodeLabel(label) // nobody can go back to an unreadable label
		images = append(images, p.Images()...)
		secrets = append(secrets, p.SecretsID)
	}
	return cmp.Or(image.Prune(ctx, store, images), m.cfg.Services.PruneSecrets(ctx, s, secrets))
}
