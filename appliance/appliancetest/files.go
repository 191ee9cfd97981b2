package appliancetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// OpenUserSpace logs the user in and returns their own space, as seen from this box.
func (b *Box) OpenUserSpace(ctx context.Context, login string) (*space.FS, error) {
	_, session, err := b.Authenticator().Login(ctx, login, PasswordFor(login))
	if err != nil {
		return nil, err
	}
	return b.Space(ctx, session.Account, login)
}

// TryWrite writes a file to the user's own space.
func (b *Box) TryWrite(ctx context.Context, login, path string, body []byte) (space.WriteResult, error) {
	return b.TryUpload(ctx, login, path, bytes.NewReader(body), int64(len(body)))
}

// TryUpload writes a file of the given size from a reader to the user's own space.
func (b *Box) TryUpload(ctx context.Context, login, path string, body io.Reader, size int64) (a space.WriteResult, err error) {
	err = b.RunAsRequest(ctx, func(ctx context.Context) error {
		if reason := b.DegradedReason(); !reason.IsZero() { // a box in degraded mode rejects uploads through its real frontends, so this helper does too
			return errors.New(reason.FullText(nil))
		}
		fs, err := b.OpenUserSpace(ctx, login)
		if err != nil {
			return err
		}
		a, err = fs.Put(ctx, path, contextReader{ctx, body}, space.PutOptions{Size: size})
		return err
	})
	return a, err
}

// contextReader is a reader that fails once its context is done, as a request body does when the
// connection closes.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (r contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}

// MustWrite is like TryWrite, but stops the test unless the write succeeds within a minute.
func (b *Box) MustWrite(login, path string, body []byte) space.WriteResult {
	b.env.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	a, err := b.TryWrite(ctx, login, path, body)
	if err != nil {
		b.env.T.Fatalf("%s writes %s: %v", b.Name, path, err)
	}
	return a
}

// TryRead reads a file from the user's own space.
func (b *Box) TryRead(ctx context.Context, login, path string) (body []byte, err error) {
	err = b.RunAsRequest(ctx, func(ctx context.Context) error {
		fs, err := b.OpenUserSpace(ctx, login)
		if err != nil {
			return err
		}
		f, err := fs.Open(ctx, path)
		if err != nil {
			return err
		}
		defer f.Close()
		body, err = io.ReadAll(f)
		return err
	})
	return body, err
}

// MustHaveFile reads a file on this box once. It stops the test unless the read returns want within
// a minute.
func (b *Box) MustHaveFile(login, path string, want []byte) {
	b.env.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	got, err := b.TryRead(ctx, login, path)
	if err != nil {
		b.env.T.Fatalf("%s reads %s: %v", b.Name, path, err)
	}
	if !bytes.Equal(got, want) {
		b.env.T.Fatalf("%s reads %s: other bytes, %d of %d", b.Name, path, len(got), len(want))
	}
}

// WaitForFile waits until the file has the content want on this box, and returns how long that
// took. It stops the test after timeout.
func (b *Box) WaitForFile(login, path string, want []byte, timeout time.Duration) time.Duration {
	b.env.T.Helper()
	return b.env.WaitUntil(b.Name+" shows "+path, timeout, func() bool {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		got, err := b.TryRead(ctx, login, path)
		return err == nil && bytes.Equal(got, want)
	})
}

// ShardIDs returns the sorted IDs of all Raft groups that this box knows of: the one for the
// circle's own state, and one for each space.
func (b *Box) ShardIDs() (list []ident.ShardID) {
	err := b.RaftNode().ViewCircleState(func(v circlestate.View) error {
		for shard := range v.Placements() {
			list = append(list, shard)
		}
		return nil
	})
	if err != nil {
		b.env.T.Fatalf("%s: %v", b.Name, err)
	}
	slices.Sort(list)
	return list
}

// NodeStatus returns the status of the box's Raft node.
func (b *Box) NodeStatus() raftnode.Status {
	st, err := b.RaftNode().Status(context.Background())
	if err != nil {
		b.env.T.Fatalf("%s: %v", b.Name, err)
	}
	return st
}

// ShardsLedByBox returns the status of the shards (Raft groups) that this box leads.
func (b *Box) ShardsLedByBox() (list []raftnode.ShardStatus) {
	for _, sh := range b.NodeStatus().Shards {
		if sh.IsLeader {
			list = append(list, sh)
		}
	}
	return list
}

// IsFullyReplicated reports whether the circle of the first running box has finished replicating.
// That is the case if:
//
//   - every shard has a leader among the running boxes, and the given number of voters;
//   - every voter and learner is on a running box, has applied every entry, and lacks no chunks; and
//   - no box has pending writes or a failed replica.
func (e *Env) IsFullyReplicated(voters int) bool {
	led, wanted := map[ident.ShardID]raftnode.ShardStatus{}, map[ident.ShardID]bool{}
	var replicas []raftnode.ShardStatus
	for _, b := range e.runningCircleBoxes() {
		for _, s := range b.ShardIDs() {
			wanted[s] = true
		}
		for _, sh := range b.NodeStatus().Shards {
			if sh.PendingWriteCount > 0 || sh.FailureReason != "" {
				return false
			}
			if sh.IsLeader && isShardComplete(sh, voters) {
				led[sh.Shard] = sh
			}
			replicas = append(replicas, sh)
		}
	}
	for _, replica := range replicas {
		if lagsBehind(replica, led[replica.Shard]) {
			return false
		}
	}
	return len(wanted) > 0 && len(led) == len(wanted)
}

// lagsBehind reports whether a member of the leader's group has applied fewer entries than the
// leader. The leader counts an entry once the member has stored it, but a read at the member's box
// finds it only after it has been applied there.
func lagsBehind(replica, leader raftnode.ShardStatus) bool {
	isMember := slices.ContainsFunc(leader.Members, func(m raftnode.MemberStatus) bool { return m.ReplicaID == replica.LocalReplicaID })
	return isMember && replica.AppliedIndex < leader.AppliedIndex
}

// runningCircleBoxes returns the running boxes that are in the same circle as the first running box
// that is in one.
func (e *Env) runningCircleBoxes() (list []*Box) {
	var id ident.CircleID
	for _, b := range e.boxes {
		if b.Appliance == nil {
			continue
		}
		r := b.Circle().Roster()
		if r != nil && id == "" {
			id = r.Circle()
		}
		if r != nil && r.Circle() == id {
			list = append(list, b)
		}
	}
	return list
}

// isShardComplete reports whether the shard has the given number of voters, and its leader knows
// that all replicas are online and complete.
func isShardComplete(sh raftnode.ShardStatus, voters int) bool {
	n := 0
	for _, m := range sh.Members {
		if m.IsVoter {
			n++
		}
		if !m.Online || !m.IsComplete() {
			return false
		}
	}
	return n == voters
}

// describeIncompleteShards describes the shards that keep the circle from being fully replicated.
func (e *Env) describeIncompleteShards(voters int) string {
	var out strings.Builder
	for _, b := range e.runningCircleBoxes() {
		fmt.Fprintf(&out, "%s is %s\n", b.Name, b.ID().Short())
		for _, sh := range b.NodeStatus().Shards {
			if sh.PendingWriteCount > 0 || sh.FailureReason != "" || sh.LeaderBox == "" || sh.IsLeader && !isShardComplete(sh, voters) {
				fmt.Fprintf(&out, "  %+v\n", sh)
			}
		}
	}
	return out.String()
}

// WaitForReplication waits until IsFullyReplicated is true, and returns how long that took. It
// stops the test after timeout.
func (e *Env) WaitForReplication(voters int, timeout time.Duration) time.Duration {
	e.T.Helper()
	start := time.Now()
	if !testkit.Poll(timeout, 250*time.Millisecond, func() bool { return e.IsFullyReplicated(voters) }) {
		e.T.Log(e.describeIncompleteShards(voters))
		e.T.Fatalf("not within %v: every shard whole with %d voters", timeout, voters)
	}
	return time.Since(start)
}

// RandomBytes returns n pseudo-random bytes that depend only on the seed.
func RandomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	mathrand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// OneChunkFile returns new random content that is stored as exactly one chunk.
func OneChunkFile() []byte {
	b := make([]byte, 20_000)
	rand.Read(b)
	return b
}
