package raftnode

import "redhen/provision/ident"

// Shard returns which space it is, at every box.
func (s *Space) Shard() ident.ShardID { return s.id }
