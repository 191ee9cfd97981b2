package export

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// Tree returns a folder for each user, which is laid out like [Source.Everything] but has only what
// that user owns.
func (b *Backup) Tree(tr *i18n.Translator) Tree {
	var people []part
	for _, user := range b.Accounts {
		people = append(people, treePart(user.LoginName, b.userFolder(tr, user)))
	}
	return fixedFolder(people)
}

func fixedFolder(parts []part) folder {
	return func(context.Context) ([]part, error) { return append([]part(nil), parts...), nil }
}

func (b *Backup) userFolder(tr *i18n.Translator, user circlestate.Account) folder {
	var own, albums, sharedFolders, sites, buckets, services []part
	for _, sp := range b.Spaces {
		title, files := strings.ReplaceAll(cmp.Or(sp.Title, sp.Name), "/", "-"), Space{FS: b.Files(sp), isSite: sp.Site != nil}
		switch {
		case sp.OwnerID != user.ID || sp.DeletedAt != 0:
		case sp.ID == user.PersonalSpace:
			own = []part{
				treePart(tr.Translate("files.title"), files),
				optionalPart(tr.Translate("export.calendars"), ownCollections(files, organizer.KindCalendar)),
				optionalPart(tr.Translate("contacts.title"), ownCollections(files, organizer.KindAddressBook)),
			}
		case sp.IsService():
			services = append(services, bucketParts(tr, b, bucket.Bucket{ID: sp.ID, Name: sp.Name})...)
			if sp.Program() != nil {
				programs := Programs{TempDir: filepath.Dir(b.tempPath), HasRoom: func(int64) bool { return true }}
				program := programTree{programs, service.Service{Service: *sp.Site.Service}, backupSpace{backup: b, id: sp.ID}}
				services = append(services, treePart(tr.Translate("export.program", "name", sp.Name), program))
			}
		case sp.Bucket != nil:
			buckets = append(buckets, bucketParts(tr, b, bucket.Bucket{ID: sp.ID, Name: sp.Name})...)
		case sp.Site != nil:
			sites = append(sites, treePart(title, files))
		case sp.IsSharedFolder:
			sharedFolders = append(sharedFolders, treePart(title, files))
		default:
			files.AlbumTitle = sp.Title
			albums = append(albums, treePart(title, files))
		}
	}
	return fixedFolder(append(own,
		optionalPart(tr.Translate("albums.title"), fixedFolder(albums)),
		optionalPart(tr.Translate("export.folders"), fixedFolder(sharedFolders)),
		optionalPart(tr.Translate("sites.title"), fixedFolder(sites)),
		optionalPart(tr.Translate("bucket.title"), fixedFolder(buckets)),
		optionalPart(tr.Translate("services.title"), fixedFolder(services))))
}

func ownCollections(files Space, kind organizer.CollectionKind) folder {
	return func(ctx context.Context) ([]part, error) {
		list, err := organizer.OwnCollections(ctx, files.FS, kind)
		return Source{Organizer: organizer.New()}.collectionParts(list, kind), err
	}
}
