package boot

import (
	"context"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/apps/nextcloud/backend"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/files/upload"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// sharedServices holds the services that the web UI and the Nextcloud frontend share. There is one
// instance of each, so that its resource limits apply to the whole box.
type sharedServices struct {
	uploadManager      *upload.Manager
	thumbnailGenerator *thumbnail.Generator
	organizer          *organizer.Organizer
	photoLibrary       *photolib.Library
	reactions          *album.ReactionStore
	draftPreparer      *draft.Preparer
	devices            *device.Tracker
}

func (a *Appliance) openSharedServices() {
	a.frontendServices = sharedServices{uploadManager: a.uploads.users, thumbnailGenerator: thumbnail.New(thumbnail.Config{}), organizer: organizer.New()}
	a.frontendServices.organizer.TempDir = a.dataPath
	a.frontendServices.organizer.Circle = a.spaceProvider.OrganizerCircle()
	a.frontendServices.organizer.OnEditConflict = func(ctx context.Context, who ident.AccountID, title string) {
		if a.raftNode.Partitioned() { // skip the event log while the circle is unreachable; the conflict copy of the file informs the user
			return
		}
		event := circlestate.FileEvent{Kind: circlestate.EditConflict, OwnerID: who, FileNames: []string{strings.ReplaceAll(title, "/", "-")}}
		if _, err := a.raftNode.ProposeCommand(ctx, circlestate.Command{LogEvent: event.ToEvent()}); err != nil {
			a.log.Warn("cannot record conflict copy in the event log", "err", err)
		}
	}
	a.frontendServices.photoLibrary = a.newPhotoLibrary()
	a.frontendServices.reactions = album.NewReactionStore(a.spaceProvider.Albums(), time.Now)
	a.frontendServices.devices = a.newDeviceTracker()
	a.frontendServices.draftPreparer = draft.NewPreparer()
}

// newNextcloudHandler returns the frontend that speaks the Nextcloud protocols, for the apps that
// users already have.
func (a *Appliance) newNextcloudHandler() *nextcloud.Frontend {
	return nextcloud.New(nextcloud.Config{
		Authenticator: backend.Authenticator{AccountAuthenticator: a.authenticator, Node: a.raftNode, SpaceProvider: a.spaceProvider, Reactions: a.frontendServices.reactions, LastRestoreID: a.restoreDetector.RestoreToken},
		AppPasswords:  a.circle, ListNotifications: a.userNotifications, ActivitySource: nextcloudActivitySource{a.activityService}, PurgeTrash: a.purgeFromTrash,
		UploadManager: a.frontendServices.uploadManager, ThumbnailGenerator: a.frontendServices.thumbnailGenerator, Organizer: a.frontendServices.organizer, LanguagePrefs: a.languagePrefs, Now: a.localTime, Logger: a.log,
	})
}

// purgeFromTrash deletes an entry of a user's trash for an app. Whichever password the app has, it
// cannot erase what was deleted within the last 14 days.
func (a *Appliance) purgeFromTrash(ctx context.Context, who nextcloud.User, node catalog.NodeID) error {
	return a.trashPurger().Discard(ctx, who.ID, who.Login, node)
}
