package circlestate

import "redhen/raftnode/fsm/datakind"

// sharedKind returns the kind of a space that is not a personal space.
func (s Space) sharedKind() *datakind.Kind {
	switch {
	case s.Program() != nil:
		return datakind.Programs
	case s.IsService():
		return datakind.Services
	case s.Bucket != nil:
		return datakind.Buckets
	case s.Site != nil:
		return datakind.Sites
	}
	return datakind.Albums
}

func (p AppPassword) kind() *datakind.Kind {
	switch {
	case p.AccessKey != nil:
		return datakind.AccessKeys
	case p.RunnerToken != nil:
		return datakind.RunnerTokens
	}
	return datakind.AppPasswords
}
