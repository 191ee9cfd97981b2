package raftnode

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// serviceLostFiles is the RPC service through which a box with a replica of a space lists the files that
// the loss record concerns. Boxes offer it from format level 6 on.
const serviceLostFiles = "redhen/lost-files/1"

// remoteLostFilePause is how much each listed file adds to the time before the list is requested again.
const remoteLostFilePause = 10 * time.Millisecond

// lostFileLister implements [Node.FilesWithMissingChunks]. For a space with a loss record and without a
// replica on this box, it keeps the list that another box has sent.
type lostFileLister struct {
	core *nodeCore

	mu     sync.Mutex
	remote map[ident.ShardID]remoteLostFiles
}

type remoteLostFiles struct {
	files       []catalog.SearchResult
	lossVersion uint64 // of the loss record before the request
	refreshAt   time.Time
}

func (l *lostFileLister) list() map[ident.ShardID][]catalog.SearchResult {
	l.mu.Lock()
	spaces := slices.Collect(maps.Keys(l.remote))
	l.mu.Unlock()
	all := map[ident.ShardID][]catalog.SearchResult{}
	alone, recorded := l.core.peerTracker.HasNoPeers(), l.core.circleReader.spacesWithLostChunks()
	for space, rep := range l.core.replicas.all() {
		if slices.Contains(recorded, space) || rep.missingChunks.mayHaveBrokenFiles() {
			spaces = append(spaces, space)
		} else if alone && space != ident.CircleShard && rep.failure() == nil {
			all[space] = nil
		}
	}
	for _, space := range spaces {
		if files, isKnown := l.listSpace(space); isKnown {
			all[space] = files
		}
	}
	return all
}

// listSpace returns the lost files of one space. A box knows that there are none only if it is alone, or
// if the space's loss record concerns only old versions and deleted files.
func (l *lostFileLister) listSpace(space ident.ShardID) (files []catalog.SearchResult, isKnown bool) {
	if rep := l.core.replicas.get(space); rep != nil && space != ident.CircleShard && rep.failure() == nil {
		if files, isKnown := l.listReplica(rep); isKnown {
			return files, true
		}
	}
	l.mu.Lock()
	remote, hasAnswer := l.remote[space]
	l.mu.Unlock()
	if len(remote.files) > 0 {
		return remote.files, true
	}
	return nil, hasAnswer && remote.lossVersion == l.core.circleReader.lossVersion(space)
}

// listReplica is like listSpace, but uses only the local replica.
func (l *lostFileLister) listReplica(rep *replica) (files []catalog.SearchResult, isKnown bool) {
	alone := l.core.peerTracker.HasNoPeers()
	followsRecord := rep.missingChunks.hasLostContents() && !rep.missingChunks.mayHaveMissing()
	files, isSettled := rep.missingChunks.brokenFiles(alone)
	if alone || len(files) > 0 {
		return files, true
	}
	return nil, followsRecord && isSettled
}

// run keeps the lists from other boxes up to date until ctx ends.
func (l *lostFileLister) run(ctx context.Context) {
	l.core.runWhileLossesExist(ctx, nil, func(spaces []ident.ShardID) {
		spaces = slices.DeleteFunc(spaces, l.canListLocally)
		l.mu.Lock()
		lists := maps.Clone(l.remote)
		l.mu.Unlock()
		next := map[ident.ShardID]remoteLostFiles{}
		for _, space := range spaces {
			if list := l.refresh(ctx, space, lists[space]); list.lossVersion != 0 {
				next[space] = list
			}
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.remote = next
	})
}

// canListLocally reports whether the local replica of a space knows all its lost files.
func (l *lostFileLister) canListLocally(space ident.ShardID) bool {
	rep := l.core.replicas.get(space)
	if rep == nil || rep.failure() != nil || rep.AppliedIndex() == 0 {
		return false
	}
	return rep.missingChunks.hasLostContents() || !rep.missingChunks.mayHaveMissing()
}

// refresh asks the other replicas of a space for its lost files. It returns old if none answers.
func (l *lostFileLister) refresh(ctx context.Context, space ident.ShardID, old remoteLostFiles) remoteLostFiles {
	if time.Now().Before(old.refreshAt) {
		return old
	}
	version := l.core.circleReader.lossVersion(space)
	for _, box := range l.core.peerTracker.SortByRTT(l.core.circleReader.otherReplicaHolders(space)) {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		files, err := callListRPC[catalog.SearchResult](ctx, l.core.circleReader, box, serviceLostFiles, space)
		cancel()
		if err == nil {
			return remoteLostFiles{files, version, time.Now().Add(time.Duration(len(files)) * remoteLostFilePause)}
		}
	}
	return old
}

func (l *lostFileLister) serve(_ context.Context, from ident.BoxID, space ident.ShardID) ([]catalog.SearchResult, error) {
	rep := l.core.replicas.get(space)
	if rep == nil || space == ident.CircleShard {
		return nil, errNoReplica
	}
	if rep.failure() != nil || !l.core.circleReader.mayBoxFetchState(rep, from) {
		return nil, errNoReplica
	}
	files, isKnown := l.listReplica(rep)
	if !isKnown {
		return nil, errNoReplica
	}
	return files, nil
}
