package audience

import (
	"slices"

	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// SharingForRewind tells a rewind what the grants of a space let others read. It counts expired
// links, which can be extended, and grants on entries in the trash, which the rewind may restore.
func SharingForRewind(v circlestate.View, sp circlestate.Space) catalog.Sharing {
	s := catalog.Sharing{ConcealedNames: append(filetype.SkippedFolderPatterns(), ".*")}
	for _, grant := range ListGrants(v, sp) {
		switch {
		case grant.Reason == Owner || grant.IsUploadOnly:
		case grant.Reason == Site && grant.SiteAudience != circlestate.AudienceLinkHolders:
			// To publish an earlier state again is the purpose of rewinding such a site.
		case grant.Reason == Partner:
			s.SharedExtensions = filetype.PhotoAndVideoExtensions()
			s.Libraries = append(s.Libraries, sharedLibraryOf(grant.Library.Folders))
		default:
			s.SharedNodes = appendOnce(s.SharedNodes, grant.Node)
			if grant.Reason == Member && grant.Share != 0 {
				s.MemberFolders = appendOnce(s.MemberFolders, grant.Node)
			}
		}
	}
	return s
}

// sharedLibraryOf describes the folders that one partner gets. The choice may be nil.
func sharedLibraryOf(choice *circlestate.LibraryFolders) catalog.SharedLibrary {
	if !choice.IsLimited() {
		return catalog.SharedLibrary{Folders: []catalog.NodeID{catalog.RootNodeID}}
	}
	library := catalog.SharedLibrary{Names: choice.Names}
	for _, id := range choice.IDs {
		if id == catalog.RootNodeID { // a choice of the root covers none of the folders in it
			library.HasRootFiles = true
		} else {
			library.Folders = append(library.Folders, id)
		}
	}
	return library
}

func appendOnce(nodes []catalog.NodeID, node catalog.NodeID) []catalog.NodeID {
	if slices.Contains(nodes, node) {
		return nodes
	}
	return append(nodes, node)
}
