package program

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// maxSaveSecretsTime limits savePresentSecrets, which reads the whole newest snapshot.
const maxSaveSecretsTime = 2 * time.Minute

// moment is a snapshot to which a service could go back.
type moment struct {
	service service.Service
	info    snapshot.Info
	saved   circlestate.Program
	secrets service.EarlierSecrets
}

func (m *Manager) findMoment(ctx context.Context, user ident.AccountID, name, id string) (to moment, err error) {
	if to.service, err = m.lookup(user, name); err != nil {
		return to, err
	}
	if to.info, err = find(ctx, m.store(to.service), cmp.Or(id, "0")); err != nil {
		return to, explainSnapshotError(err)
	}
	if to.saved, err = hosting.DecodeLabel(to.info.Label); err != nil {
		return to, explainSnapshotError(snapshot.ErrDamaged)
	}
	to.secrets, err = m.cfg.Services.EarlierSecrets(to.service, to.saved)
	return to, err
}

func (m *Manager) describeMoment(to moment) service.Snapshot {
	s := describeSnapshot(to.info)
	s.ChangedSecrets = to.secrets.Changed
	s.LostSecrets = to.secrets.Lost
	s.MayRestoreStolenSecrets = len(s.ChangedSecrets) > 0 && circlestate.Read(m.cfg.ViewCircleState, hasLockedOutBox)
	return s
}

// hasLockedOutBox reports whether a box was stolen or has split off.
func hasLockedOutBox(v circlestate.View) bool {
	return slices.ContainsFunc(v.Roster().AllBoxes(), func(b roster.Box) bool { return b.Status.IsLockedOut() })
}

// PreviewGoBack describes one snapshot, and names the secrets that going back to it would change.
func (m *Manager) PreviewGoBack(ctx context.Context, user ident.AccountID, name, id string) (service.Snapshot, error) {
	to, err := m.findMoment(ctx, user, name, id)
	if err != nil {
		return service.Snapshot{}, err
	}
	return m.describeMoment(to), nil
}

// GoBack returns a service to the image, the settings and the secrets of a snapshot, and asks the next box
// that runs it to restore that snapshot's data. The later snapshots stay in the history, with their
// secrets. With keepsSecrets, each secret that the program still has keeps its value. The client secret
// never goes back.
func (m *Manager) GoBack(ctx context.Context, user ident.AccountID, name, id string, keepsSecrets bool) (service.Snapshot, error) {
	to, err := m.findMoment(ctx, user, name, id)
	if err != nil {
		return service.Snapshot{}, err
	}
	s, saved := to.service, to.saved
	for _, digest := range saved.Images() {
		if _, err := image.Load(ctx, m.store(s), digest); err != nil {
			return service.Snapshot{}, explainSnapshotError(err)
		}
	}
	if keepsSecrets {
		to.secrets = to.secrets.Without(*s.Program)
	}
	if len(to.secrets.Changed) > 0 {
		if err := m.savePresentSecrets(ctx, s); err != nil { // going back is the way out of trouble, so it continues
			m.cfg.Logger.Warn("cannot save a snapshot with the present secrets", "service", name, "err", err)
		}
		var cancel context.CancelFunc
		ctx, cancel = uninterruptible(ctx) // saving may have outlasted the time that a page allows for a change
		defer cancel()
	}
	saved.GoBack, err = hosting.NewGoBack(ctx, m.store(s), to.info, s.Program.GoBack, m.formatLevel())
	if err != nil {
		return service.Snapshot{}, err
	}
	err = m.cfg.Services.SetProgram(ctx, user, name, func(p *circlestate.Program) error {
		saved.IsStopped = p.IsStopped
		*p = saved
		return nil
	}, to.secrets.Values())
	if err == nil {
		m.logEvent(ctx, "program-went-back", user, map[string]string{"service": name, "image": saved.ImageName})
	}
	return m.describeMoment(to), err
}

// savePresentSecrets stores a snapshot without changes to the data, if the program has got secrets
// with which it has not run yet. Otherwise no snapshot would lead back to them.
func (m *Manager) savePresentSecrets(ctx context.Context, s service.Service) error {
	source, _, err := hosting.FindSource(ctx, m.store(s), s.Program.GoBack)
	if err != nil {
		return err
	}
	last, _ := hosting.DecodeLabel(source.Label) // an unreadable label names no secrets
	earlier, err := m.cfg.Services.EarlierSecrets(s, last)
	if err != nil || len(earlier.Changed) == 0 || m.formatLevel() < hosting.PauseMinFormatLevel {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxSaveSecretsTime)
	defer cancel()
	return m.cfg.Host.EditData(ctx, s, func(ctx context.Context, store objects.Store, p circlestate.Program) error {
		edit := snapshot.NewEdit(snapshot.EditConfig{SpoolDir: m.cfg.TempDir, HasRoom: m.cfg.HasRoom})
		defer edit.Close()
		if err := edit.Load(ctx, store); err != nil {
			return err
		}
		_, err := edit.Commit(ctx, store, hosting.EncodeLabel(p, source.Label.Architecture), 0)
		return err
	})
}
