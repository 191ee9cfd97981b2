package rewind

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Device describes the phone, computer or browser that has made a change.
type Device struct {
	ID catalog.DeviceID `json:"id,omitempty"`
	// Kind is "connected" or "disconnected" for an app password, "app" for a program that uses the
	// account password, "browser" or "guest".
	Kind string `json:"kind,omitempty"`
	// Name is the name of one of the user's own app passwords.
	Name string `json:"name,omitempty"`
	// Owner is the display name of the device's user, unless that is the user who asks.
	Owner string `json:"owner,omitempty"`
}

// Label returns the words for a device that has an ID, for use inside a sentence.
func (d Device) Label(tr *i18n.Translator) string {
	switch {
	case d.Kind == "guest":
		return tr.Translate("rewind.device.guest")
	case d.Owner != "":
		return tr.Translate("rewind.device.foreign", "name", d.Owner)
	case d.Kind == "connected":
		return tr.Translate("rewind.device.connected", "name", d.Name)
	case d.Kind == "browser":
		return tr.Translate("rewind.device.browser")
	case d.Kind == "app":
		return tr.Translate("rewind.device.app")
	}
	return tr.Translate("rewind.device.disconnected")
}

// Loss lists the files whose newer contents from one device or person a rewind removes or reverts.
type Loss struct {
	// Device has only an Owner for another person. It is zero if the device is not recorded, and
	// Folder is then the top-level folder of the files, if they have one.
	Device Device `json:"device,omitzero"`
	Folder string `json:"folder,omitempty"`
	catalog.RewindGroup

	author ident.AccountID
}

// deviceIDPattern matches the IDs that boxes give to devices.
var deviceIDPattern = regexp.MustCompile(`^((browser|app|guest)\.)?[0-9a-f]{8,32}$`)

// findDevice returns the ID of the device that [Request.Device] names, or "" if that is empty.
func (sp Space) findDevice(idOrName catalog.DeviceID) (id catalog.DeviceID, err error) {
	if idOrName == "" {
		return "", nil
	}
	var named []catalog.DeviceID
	err = sp.service.cfg.ViewCircleState(func(v circlestate.View) error {
		if v.FormatLevel() < catalog.DeviceMinFormatLevel {
			return space.ErrBoxOutdated
		}
		acc, _ := v.Account(sp.user)
		for _, p := range acc.AppPasswords {
			if p.IsPassword() && strings.EqualFold(p.Name, string(idOrName)) {
				named = append(named, catalog.DeviceID(p.ID))
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return "", err
	case deviceIDPattern.MatchString(string(idOrName)):
		return idOrName, nil
	case len(named) != 1:
		return "", ErrNoDevice
	}
	return named[0], nil
}

func (sp Space) describeDevice(author ident.AccountID, id catalog.DeviceID) (d Device) {
	d.ID = id
	circlestate.Inspect(sp.service.cfg.ViewCircleState, func(v circlestate.View) {
		d = sp.service.cfg.DescribeDevice(v, sp.user, author, id)
	})
	return d
}

// describeWriters fills in the fields of p that name devices and people.
func (sp Space) describeWriters(p *Preview, losses []*catalog.RewindLoss) {
	deviceUser := sp.user
	for _, l := range losses {
		loss := Loss{Device: sp.describeDevice(l.Author, l.Device), Folder: l.Folder, RewindGroup: l.Files, author: l.Author}
		switch {
		case loss.Device.Owner != "":
			p.OtherPeople = append(p.OtherPeople, loss)
			deviceUser = l.Author
		case p.Request.Device == "":
			p.OtherDevices = append(p.OtherDevices, loss)
		}
	}
	if p.Request.Device != "" {
		p.Device = sp.describeDevice(deviceUser, p.Request.Device)
	}
	circlestate.Inspect(sp.service.cfg.ViewCircleState, func(v circlestate.View) { // on error, nobody is told either
		p.TellsPeople = len(p.OtherPeople) > 0 && v.FormatLevel() >= catalog.DeviceMinFormatLevel
	})
}

// tellPeople sends a notice to each user who loses files. The notice names only the files that the
// user can open, because the others may have been renamed since the user last saw them.
func (sp Space) tellPeople(ctx context.Context, losses []Loss) {
	for _, l := range losses {
		titles := sp.sharedFolderTitles(ctx, l.author)
		var names []string
		for _, p := range l.Paths {
			name, isShared := nameForMember(p, titles)
			if isShared && sp.isShownToMembers(ctx, p) {
				names = append(names, name)
			}
		}
		sp.store.ReportRewoundFiles(l.author, names, l.Count)
	}
}

// isShownToMembers reports whether the file at p is known not to be hidden.
func (sp Space) isShownToMembers(ctx context.Context, p string) bool {
	info, err := space.New(space.Config{Store: sp.store}).Stat(ctx, p)
	return err == nil && !info.IsWithheld()
}

// sharedFolderTitles returns, by their paths, the titles under which a user sees folders of the space.
func (sp Space) sharedFolderTitles(ctx context.Context, user ident.AccountID) map[string]string {
	if sp.isAlbum && sp.PermissionOf(user) != circlestate.PermissionNone {
		return map[string]string{"/": cmp.Or(sp.Title, sp.Name)}
	}
	shares := circlestate.Read(sp.service.cfg.ViewCircleState, func(v circlestate.View) []circlestate.Space { // on error, the notice names no folders
		return v.FolderShares(user)
	})
	titles := map[string]string{}
	for _, share := range shares {
		if share.FolderShare.Space != sp.ID || share.DeletedAt != 0 {
			continue
		}
		if found, err := sp.store.Locate(ctx, share.FolderShare.Folder[:]); err == nil {
			titles[found.Path] = share.Title
		}
	}
	return titles
}

// nameForMember returns the title of the shared folder that holds the file at p, and the file's
// name. The rest of the path is private. A file that is shared by itself has only its name.
func nameForMember(p string, titles map[string]string) (name string, isShared bool) {
	for dir := p; dir != "/" && dir != "."; {
		dir = path.Dir(dir)
		if title, ok := titles[dir]; ok {
			return path.Join(title, path.Base(p)), true
		}
	}
	_, isShared = titles[p]
	return path.Base(p), isShared
}

// ForeignRewind says that somebody else's rewind has removed or reverted files of a user.
type ForeignRewind struct {
	Time time.Time
	// SpaceName names the shared folder or album of the files. It is empty if there may be several.
	SpaceName string
	circlestate.FileEvent
}

// findSharedSpace returns the name of the user's only shared folder or album whose title the given
// results of nameForMember start with, or "".
func findSharedSpace(v circlestate.View, user ident.AccountID, names []string) (found string) {
	for _, sp := range append(v.Spaces(), v.FolderShares(user)...) {
		prefix := cmp.Or(sp.Title, sp.Name) + "/"
		holdsFile := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
		if !holdsFile || sp.DeletedAt != 0 || sp.PermissionOf(user) == circlestate.PermissionNone {
			continue
		}
		if found != "" && found != sp.Name {
			return ""
		}
		found = sp.Name
	}
	return found
}

// isInLostShare reports whether a result of nameForMember lies in a shared folder or album that has
// been taken from the user.
func isInLostShare(v circlestate.View, user ident.AccountID, name string) bool {
	return slices.ContainsFunc(v.LostAccess(user), func(lost circlestate.LostAccess) bool {
		if !strings.HasPrefix(name, lost.Title+"/") {
			return false
		}
		sp, ok := v.SpaceOrShareByName(circlestate.AlbumSpaceName(lost.ID))
		isBack := ok && sp.DeletedAt == 0 && sp.PermissionOf(user) != circlestate.PermissionNone
		return !isBack && findSharedSpace(v, user, []string{name}) == ""
	})
}

// ForeignRewinds returns the rewinds that a user should still hear of, newest first. It leaves out the
// files that the user can no longer restore, because they have lost access.
func (s *Service) ForeignRewinds(user ident.AccountID) (list []ForeignRewind) {
	circlestate.Inspect(s.cfg.ViewCircleState, func(v circlestate.View) {
		isNews := func(e circlestate.Event) bool {
			files, _ := e.AsFileEvent()
			return files.Kind == circlestate.RewoundByOther && files.OwnerID == user && s.cfg.Now().Sub(time.UnixMilli(e.Time)) < noticePeriod
		}
		for _, e := range v.EventsWhere(isNews) {
			files, _ := e.AsFileEvent()
			at := time.UnixMilli(e.Time)
			kept := slices.DeleteFunc(slices.Clone(files.FileNames), func(name string) bool { return isInLostShare(v, user, name) })
			if len(kept) > 0 || len(files.FileNames) == 0 {
				files.FileNames = kept
				list = append(list, ForeignRewind{at, findSharedSpace(v, user, kept), files})
			}
		}
	})
	return list
}
