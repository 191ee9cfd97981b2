package export

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// describeShares returns a line of text for each folder that is shared in place with or by the user.
// The files of such a folder are only in the export of its owner.
func (p Person) describeShares(ctx context.Context) (string, error) {
	received, err := p.source.Albums.ListForUser(p.ID)
	own, ownErr := p.source.Albums.SharedByUser(p.ID)
	files, filesErr := p.OwnFiles()
	var text strings.Builder
	for _, a := range slices.Concat(own, received) {
		receivedKey, ownKey := "export.share.received", "export.share.own"
		if a.IsSharedFile() {
			receivedKey, ownKey = "export.share.received.file", "export.share.own.file"
		}
		switch {
		case a.Share == nil:
		case a.OwnerID != p.ID:
			text.WriteString("\r\n" + p.Translator.Translate(receivedKey, "folder", a.Title, "name", p.source.nameOf(a.OwnerID)) + "\r\n")
		case filesErr == nil:
			node := a.Share.Node()
			folder, _ := files.Locate(ctx, node[:]) // the title names a folder that cannot be found
			text.WriteString("\r\n" + p.Translator.Translate(ownKey, "folder", cmp.Or(folder.Path, a.Title), "names", p.describeMembers(a.Members[1:])) + "\r\n")
		}
	}
	return text.String(), cmp.Or(err, ownErr)
}

func (p Person) describeMembers(members []circlestate.SpaceMember) string {
	var list []string
	for _, m := range members {
		key := "export.share.view"
		if m.CanEdit {
			key = "export.share.edit"
		} else if m.Permission == circlestate.PermissionAdd {
			key = "export.share.add"
		}
		list = append(list, p.Translator.Translate(key, "name", p.source.nameOf(m.Account)))
	}
	return p.Translator.JoinList(list)
}
