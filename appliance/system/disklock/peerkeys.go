package disklock

import (
	"crypto/sha256"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/unlock"
	"redhen/provision/roster"
	"redhen/provision/statedir"
)

const (
	maxKnownTags     = 3
	maxWrongTags     = 5
	approvalLifetime = 10 * time.Minute
	// requestLifetime is how long an alarm lasts after the locked box has stopped asking.
	requestLifetime = 24 * time.Hour
)

// peer is the entry for one box in the file peer-keys.
type peer struct {
	Escrow    escrow     `cbor:"1,keyasint"`
	IsRemoved bool       `cbor:"2,keyasint,omitempty"` // see CauseRemoved
	WrongTags [][32]byte `cbor:"3,keyasint,omitempty"` // hashes, since the box was last seen open
}

// peerFile is the content of the file peer-keys.
type peerFile struct {
	Boxes map[ident.BoxID]peer `cbor:"1,keyasint,omitempty"`
}

// approvalCause returns why the box needs a keeper's approval, or "" if it may have its key.
func (p peer) approvalCause(tag []byte) Cause {
	if p.IsRemoved {
		return CauseRemoved
	}
	if len(p.WrongTags) >= maxWrongTags {
		return CauseTooManyRouters
	}
	// mutant: hand over a disk key without checking the router tag
	if len(tag) > 0 && slices.Contains(p.Escrow.TagHashes, sha256.Sum256(tag)) {
		return ""
	}
	return CauseOtherRouter
}

// peerKeys holds the disk keys of other houses and decides who gets them. It works while this box
// is locked. It is safe for concurrent use.
type peerKeys struct {
	dir string
	log *slog.Logger

	mu       sync.Mutex
	boxes    map[ident.BoxID]peer
	requests map[ident.BoxID]Request
}

func openPeerKeys(dir string, log *slog.Logger) *peerKeys {
	k := &peerKeys{dir: dir, log: log, boxes: map[ident.BoxID]peer{}, requests: map[ident.BoxID]Request{}}
	maps.Copy(k.boxes, load[peerFile](dir, statedir.PeerKeysFile).Boxes)
	return k
}

// save only logs a failure. The owners of the keys notice it, because their checks fail.
func (k *peerKeys) save() {
	if err := store(k.dir, statedir.PeerKeysFile, peerFile{k.boxes}); err != nil {
		k.log.Warn("cannot store the disk keys of other houses", "err", err)
	}
}

// mirror copies the keys in the circle state to the disk. It keeps a key whose record is missing,
// because a box that was off during a merge cannot publish its record until it is unlocked.
func (k *peerKeys) mirror(read func() circleView, self ident.BoxID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	v := read() // under the lock, so that an older view never replaces a newer one
	me, isKnown := v.roster.Box(self)
	if !isKnown {
		return
	}
	for id, r := range v.records {
		if id != self && r.Escrow.UnlockID != "" {
			k.boxes[id] = peer{Escrow: r.Escrow, WrongTags: k.boxes[id].WrongTags}
		}
	}
	if len(k.boxes) == 0 {
		return
	}
	for id, p := range k.boxes {
		box, _ := v.roster.Box(id)
		p.IsRemoved = box.Status != roster.StatusActive || slices.Contains(v.reported, id)
		// mutant: mirror a disk key within one house
		if box.House == me.House { // a thief takes both boxes
			p.Escrow = escrow{UnlockID: p.Escrow.UnlockID}
		}
		if k.boxes[id] = p; box.Status == roster.StatusStolen {
			delete(k.boxes, id)
			delete(k.requests, id)
		}
	}
	k.save()
}

// answer is the [unlock.Handler] of both an open and a locked box.
func (k *peerKeys) answer(r unlock.Request) unlock.Response {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !r.IsLocked {
		return k.answerCheck(r)
	}
	p := k.boxes[r.Box]
	if len(p.Escrow.Key) == 0 || r.IsBoxConnected { // the latter is a copy of a running box's disk
		return unlock.Response{}
	}
	cause := p.approvalCause(r.RouterTag)
	if cause == "" || time.Now().Before(k.requests[r.Box].approvedUntil) {
		k.log.Info("sending disk key to locked box", "box", r.Box)
		delete(k.requests, r.Box)
		return unlock.Response{Key: p.Escrow.Key}
	}
	if hash := sha256.Sum256(r.RouterTag); cause == CauseOtherRouter && !slices.Contains(p.WrongTags, hash) {
		p.WrongTags = append(p.WrongTags, hash)
		k.boxes[r.Box] = p
		k.save()
	}
	k.recordRequest(r.Box, cause)
	return unlock.Response{NeedsApproval: true}
}

// answerCheck shows an open box what it would get after a power cut in both houses. It therefore
// answers from the disk.
func (k *peerKeys) answerCheck(r unlock.Request) unlock.Response {
	k.markOpen(r.Box)
	p := load[peerFile](k.dir, statedir.PeerKeysFile).Boxes[r.Box]
	if p.approvalCause(r.RouterTag) != "" {
		return unlock.Response{}
	}
	return unlock.Response{Key: p.Escrow.Key}
}

func (k *peerKeys) recordRequest(box ident.BoxID, cause Cause) {
	r, isKnown := k.requests[box]
	if !isKnown {
		k.log.Warn("locked box needs approval", "box", box, "cause", cause)
		r = Request{Box: box, Since: time.Now()}
	}
	r.Cause, r.lastAskedAt = cause, time.Now()
	k.requests[box] = r
}

// markOpen forgets the request and the wrong tags of a box that runs under its own key.
func (k *peerKeys) markOpen(box ident.BoxID) {
	delete(k.requests, box)
	if p := k.boxes[box]; len(p.WrongTags) > 0 {
		p.WrongTags = nil
		k.boxes[box] = p
		k.save()
	}
}

// pruneRequests drops obsolete requests and wrong tags, and returns the requests that wait for a
// keeper.
func (k *peerKeys) pruneRequests(openBoxes func() []ident.BoxID) (list []Request) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, box := range slices.Sorted(maps.Keys(k.boxes)) {
		switch r, isAsking := k.requests[box]; {
		case (isAsking || len(k.boxes[box].WrongTags) > 0) && slices.Contains(openBoxes(), box):
			k.markOpen(box)
		case !isAsking || time.Now().Before(r.approvedUntil):
		case time.Since(r.lastAskedAt) > requestLifetime:
			delete(k.requests, box)
		default:
			list = append(list, r)
		}
	}
	return list
}

func (k *peerKeys) approve(box ident.BoxID) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	r, ok := k.requests[box]
	if !ok {
		return ErrNoRequest
	}
	r.approvedUntil = time.Now().Add(approvalLifetime)
	k.requests[box] = r
	return nil
}

func (k *peerKeys) unlockIdentities() map[ident.BoxID]ident.BoxID {
	k.mu.Lock()
	defer k.mu.Unlock()
	ids := map[ident.BoxID]ident.BoxID{}
	for box, p := range k.boxes {
		ids[box] = p.Escrow.UnlockID
	}
	return ids
}
