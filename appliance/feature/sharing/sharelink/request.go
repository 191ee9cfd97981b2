package sharelink

import (
	"cmp"
	"context"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// FileRequestMinFormatLevel is the format level from which a link may accept files into a folder. An
// older box would refuse the uploads.
const FileRequestMinFormatLevel = 4

// IsFileRequest reports whether the link accepts files of any type into a folder. Its visitors can
// read nothing, not even their own uploads.
func (l Link) IsFileRequest() bool { return l.AllowUpload && !l.SupportsUploads() }

// CheckFileRequests returns [space.ErrBoxOutdated] below [FileRequestMinFormatLevel].
func (m *Manager) CheckFileRequests() error {
	return m.cfg.CircleState.ViewCircleState(func(v circlestate.View) error {
		if v.FormatLevel() < FileRequestMinFormatLevel {
			return space.ErrBoxOutdated
		}
		return nil
	})
}

// canReceiveFiles reports whether guests may write into a folder. Calendars and address books are
// excluded, because files there become events and contacts.
func canReceiveFiles(folder space.Info) bool {
	return folder.IsDir && !space.IsWithin(folder.Path, "/Calendars") && !space.IsWithin(folder.Path, "/Contacts")
}

// CreateRequestFolder returns the path of a folder for a file request at the top of the user's own
// space. It uses an existing folder of that name only if nobody else could read the uploads there,
// and otherwise numbers the name.
func (m *Manager) CreateRequestFolder(ctx context.Context, user ident.AccountID, folderName string) (path string, err error) {
	var own ident.ShardID
	err = m.cfg.CircleState.ViewCircleState(func(v circlestate.View) error {
		acc, _ := v.Account(user)
		own = acc.PersonalSpace
		return nil
	})
	if err = cmp.Or(err, m.CheckFileRequests(), m.CheckCanCommit()); err != nil {
		return "", err
	}
	fs, err := m.cfg.SpaceOpener.As(user, own)
	if err != nil {
		return "", err
	}
	if strings.EqualFold(folderName, "Calendars") || strings.EqualFold(folderName, "Contacts") {
		folderName = space.NumberedName(folderName, 2)
	}
	return m.ensurePrivateFolder(ctx, fs, folderName)
}

func (m *Manager) ensurePrivateFolder(ctx context.Context, own *space.FS, name string) (string, error) {
	service := m.cfg.Audience
	service.Now = func() time.Time { return time.Time{} } // expired links count, because they can be extended
	grants, err := service.Load(ctx, own)
	if err != nil {
		return "", err
	}
	for n := 1; ; n++ {
		path, err := own.EnsureFolder(ctx, "/"+space.NumberedName(name, n))
		if err != nil || len(grants.ReadersBelow(path)) == 0 {
			return path, err
		}
	}
}
