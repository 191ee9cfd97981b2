package backups

import (
	"context"
	"time"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/extract"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n/usererror"
)

// BackupFetches gets folders back from encrypted backups.
type BackupFetches struct {
	Circle  *circle.Circle
	Fetcher *extract.Fetcher
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s BackupFetches) Operations() []ops.Operation {
	return []ops.Operation{ops.BindAction(backupapi.StartBackupFetch, s.start), ops.Bind(backupapi.GetBackupFetch, s.get)}
}

func (s BackupFetches) start(_ context.Context, by api.Caller, in backupapi.BackupFetchRequest) error {
	user, err := s.Circle.Account(in.As)
	if err != nil {
		return err
	}
	if in.Before.IsZero() {
		in.Before = time.Now().Add(time.Hour) // the box that made the backup has another clock
	}
	err = s.Fetcher.Start(extract.FetchRequest{User: user.ID, Path: in.Path, Before: in.Before, Translator: by.Translator})
	ops.AuditFor(s.Audit, by, user.ID).RecordCommand(err, user.ID, audit.FilesRead, "") // an error may list names
	return err
}

func (s BackupFetches) get(_ context.Context, by api.Caller, in api.UserRequest) (backupapi.BackupFetch, error) {
	user, err := s.Circle.Account(in.As)
	f := s.Fetcher.State(user.ID)
	if e := usererror.From(f.Err); e != nil {
		f.Failure = e.Translate(by.Translator)
	} else if f.Err != nil {
		f.Failure = space.ExplainErrorIn(by.Translator, f.Err).String()
	}
	return f.BackupFetch, err
}
