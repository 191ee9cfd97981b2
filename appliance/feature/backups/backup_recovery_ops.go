package backups

import (
	"context"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/fetchui"
	"redhen/appliance/feature/backups/lostfiles"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
)

// addRecovery offers owners the files that the circle has lost and a backup has.
func (m *Module) addRecovery(album *albums.Module) {
	c := m.core
	m.recovery = lostfiles.New(lostfiles.Config{
		Box:           c.BoxID,
		Node:          c.Node,
		Vault:         c.Vault,
		Backups:       m.Service,
		Spaces:        &c.Spaces,
		Albums:        album.Albums,
		TempPath:      tempPath(c, "recovery"),
		RestoredAt:    func() time.Time { return rebuild.Records{Vault: c.Vault}.Get().RestoredAt },
		DescribeError: describeError,
		Logger:        c.Log,
	})
	m.Operations = append(m.Operations, BackupRecoveries{Circle: c.Circle, Manager: m.recovery}.Operations()...)
	pages := fetchui.RecoveryPages{
		Report:                 m.recovery.Report,
		SpacesWithHiddenPhotos: m.recovery.SpacesWithHiddenPhotos,
		LocalTime:              c.LocalTime,
	}
	m.Pages = append(m.Pages, c.PagesWithKey(pages)...)
	m.Workers = append(m.Workers, core.Worker{Name: "lost files in backups", Run: m.recovery.Run})
}

// BackupRecoveries brings back lost changes and lost spaces from encrypted backups.
type BackupRecoveries struct {
	Circle  *circle.Circle
	Manager *lostfiles.Manager
}

// Operations returns the operations of this family.
func (s BackupRecoveries) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(backupapi.GetBackupRecovery, s.get),
		ops.BindAction(backupapi.StartBackupRecovery, s.start),
		ops.BindAction(backupapi.DismissBackupRecovery, s.dismiss),
	}
}

func (s BackupRecoveries) get(_ context.Context, by api.Caller, in api.UserRequest) (backupapi.BackupRecovery, error) {
	user, err := s.Circle.Account(in.As)
	if err != nil {
		return backupapi.BackupRecovery{}, err
	}
	return s.Manager.Report(user.ID, by.Translator), nil
}

func (s BackupRecoveries) start(ctx context.Context, _ api.Caller, in api.UserRequest) error {
	user, err := s.Circle.Account(in.As)
	if err != nil {
		return err
	}
	return s.Manager.Accept(ctx, user.ID)
}

func (s BackupRecoveries) dismiss(ctx context.Context, _ api.Caller, in api.UserRequest) error {
	user, err := s.Circle.Account(in.As)
	if err != nil {
		return err
	}
	return s.Manager.Dismiss(ctx, user.ID)
}
