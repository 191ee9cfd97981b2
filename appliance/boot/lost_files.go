package boot

import (
	"context"

	"redhen/appliance/core"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/health/facts"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// lostFiles returns the files whose content is lost, by space, for the status report.
func lostFiles(ctx context.Context, c *core.Core) map[ident.ShardID][]facts.LostFile {
	all := map[ident.ShardID][]facts.LostFile{}
	for id, found := range c.Node.FilesWithMissingChunks() {
		all[id] = nil // the report tells a space without lost files from one that was not checked
		if len(found) == 0 {
			continue
		}
		grants, err := c.Spaces.Audience().LoadSpace(ctx, id)
		for _, f := range found {
			lost := facts.LostFile{Path: f.Path, Node: f.Entry.Node, Author: f.Entry.Author}
			lost.IsWithheld = space.Info{Size: f.Entry.Size, Props: f.Entry.DeadProps}.IsWithheld()
			if err == nil { // otherwise the author learns only the number of the files
				lost.PathForAuthor = pathForAuthor(c, grants, f)
			}
			all[id] = append(all[id], lost)
		}
	}
	return all
}

// pathForAuthor returns the path under which the author of a file knows it, starting with the title
// of the shared folder or album. It returns "" if the author cannot open the file.
func pathForAuthor(c *core.Core, grants *audience.Grants, f catalog.SearchResult) (path string) {
	entry := space.Info{Path: "/" + f.Path, Author: f.Entry.Author, Props: f.Entry.DeadProps}
	name, inside, ok := grants.PathFor(entry.Author, entry)
	// mutant: name a lost file to an author who cannot open it
	if !ok {
		return ""
	}
	circlestate.Inspect(c.Node, func(v circlestate.View) { // on error, the file stays unnamed
		sp, _ := v.SpaceOrShareByName(name)
		path = sp.Title + inside
	})
	return path
}
