package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// namedBoxes returns the boxes that a command lists by name, or every box for "all".
func (s *scriptRunner) namedBoxes(l scriptCommand) []*raftnodetest.Box {
	if l.arg(0) == "all" {
		return s.circle.AllBoxes()
	}
	var boxes []*raftnodetest.Box
	for _, name := range l.words[1:] {
		boxes = append(boxes, s.circle.Box(name))
	}
	return boxes
}

func (s *scriptRunner) cmdPartition(_ context.Context, l scriptCommand) error {
	groups := [][]ident.BoxID{nil}
	for _, name := range l.words[1:] {
		if name == "/" {
			groups = append(groups, nil)
			continue
		}
		last := &groups[len(groups)-1]
		*last = append(*last, s.circle.Box(name).BoxKey.BoxID())
	}
	s.circle.Network.Partition(groups...)
	return nil
}

func (s *scriptRunner) cmdCutLink(_ context.Context, l scriptCommand) error {
	s.circle.Network.CutLink(s.circle.Box(l.arg(0)).BoxKey.BoxID(), s.circle.Box(l.arg(1)).BoxKey.BoxID())
	return nil
}

func (s *scriptRunner) cmdHealNetwork(context.Context, scriptCommand) error {
	s.circle.Network.Heal()
	return nil
}

func (s *scriptRunner) cmdCrash(_ context.Context, l scriptCommand) error {
	for _, b := range s.namedBoxes(l) {
		b.Crash()
	}
	return nil
}

func (s *scriptRunner) cmdRestart(_ context.Context, l scriptCommand) error {
	for _, b := range s.namedBoxes(l) {
		if b.Node != nil {
			continue
		}
		if err := b.Start(); err != nil {
			return err
		}
	}
	return nil
}

func (s *scriptRunner) cmdStop(_ context.Context, l scriptCommand) error {
	for _, b := range s.namedBoxes(l) {
		b.Stop()
	}
	return nil
}

func (s *scriptRunner) cmdDestroyBox(_ context.Context, l scriptCommand) error {
	return s.circle.Box(l.arg(0)).Destroy()
}

func (s *scriptRunner) cmdDeclareLost(ctx context.Context, l scriptCommand) error {
	var replacement ident.BoxID
	if name := l.opts["replacement"]; name != "" {
		replacement = s.circle.Box(name).BoxKey.BoxID()
	}
	return s.circle.DeclareLost(ctx, l.arg(0), replacement)
}

// cmdTakeover makes a box continue the circle from its own data, without the boxes that are down.
func (s *scriptRunner) cmdTakeover(ctx context.Context, l scriptCommand) error {
	return s.circle.TakeOver(ctx, l.arg(0))
}

func (s *scriptRunner) cmdRejoin(ctx context.Context, l scriptCommand) error {
	return s.circle.Rejoin(ctx, l.arg(0))
}

func (s *scriptRunner) cmdMergeBoxAfterTakeover(ctx context.Context, l scriptCommand) error {
	return s.circle.MergeBoxAfterTakeover(ctx, l.arg(0))
}

func (s *scriptRunner) cmdReplaceBox(ctx context.Context, l scriptCommand) error {
	d, err := s.circle.AddBox(ctx, l.arg(1), l.opts["house"])
	if err != nil {
		return err
	}
	return s.circle.DeclareLost(ctx, l.arg(0), d.BoxKey.BoxID())
}

// cmdWaitForCompaction waits until the box has compacted the raft log of the space.
func (s *scriptRunner) cmdWaitForCompaction(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	return s.waitUntil(ctx, l, func() (bool, error) {
		first, err := b.RaftLog.ShardStorage(space).FirstIndex()
		return first > 2, err
	})
}

// cmdPrintWhetherSnapshotSent prints whether any box has sent a snapshot of the space since the script
// started.
func (s *scriptRunner) cmdPrintWhetherSnapshotSent(_ context.Context, l scriptCommand) error {
	sent := 0
	for _, logLine := range s.circle.Logs.Find("", "sending snapshot") {
		if strings.Contains(logLine.Attrs, fmt.Sprintf("shard=%s ", raftnodetest.SpaceID(l.arg(0)))) {
			sent++
		}
	}
	if sent == 0 {
		s.printLine("none was sent")
	} else {
		s.printLine("sent")
	}
	return nil
}

// cmdStartWriteLoad starts writing small files one after another in the background. It continues until
// the load-end command or, if count is given, until that many files are written.
func (s *scriptRunner) cmdStartWriteLoad(ctx context.Context, l scriptCommand) error {
	name, b, space := l.arg(0), s.circle.Box(l.arg(1)), raftnodetest.SpaceID(l.arg(2))
	interval, err := time.ParseDuration(l.opts["every"])
	if err != nil {
		return err
	}
	ld := &backgroundWriteLoad{stop: make(chan struct{}), done: make(chan writeLoadResult, 1), maxFiles: l.intOption("count")}
	s.writeLoads[name] = ld
	go func() { // the load-end command waits for this goroutine
		var w writeLoadResult
		for ld.maxFiles == 0 || w.fileCount < ld.maxFiles {
			select {
			case <-ld.stop:
				ld.done <- w
				return
			case <-time.After(interval):
			}
			file := fmt.Sprintf("%s-%03d", name, w.fileCount)
			out, copies, err := b.PutFile(s.t.Context(), space, file, []byte(file))
			if err != nil || out.Status != catalog.Done {
				w.failures = append(w.failures, fmt.Sprintf("%s %v %v", file, out.Status, err))
			}
			w.fileCount++
			if copies >= 2 {
				w.replicatedFileCount++
			}
		}
		ld.done <- w
	}()
	return nil
}

// cmdEndWriteLoad stops a series of background writes or, if the series has a file count, waits
// until it has written all files. It prints the result.
//
// With the argument "anywhere", the output omits how many houses stored the files. Scripts use this
// when a leader election can keep the writes from reaching other houses for a while, which makes
// that number vary. An election that raft's timers trigger takes four to eight seconds, and
// occasionally twice as long.
func (s *scriptRunner) cmdEndWriteLoad(_ context.Context, l scriptCommand) error {
	ld := s.writeLoads[l.arg(0)]
	if ld.maxFiles == 0 {
		close(ld.stop)
	}
	w := <-ld.done
	switch {
	case len(w.failures) > 0:
		s.printLine("%d written, %d kept in 2 houses or more, failed: %v", w.fileCount, w.replicatedFileCount, w.failures)
	case l.arg(1) == "anywhere":
		s.printLine("all kept")
	case w.fileCount == w.replicatedFileCount:
		s.printLine("all kept in 2 houses or more")
	default:
		s.printLine("all kept, some in 1 house only")
	}
	return nil
}

// waitUntil polls a condition in simulated time until it holds or ctx is done.
func (s *scriptRunner) waitUntil(ctx context.Context, l scriptCommand, ok func() (bool, error)) error {
	for {
		good, err := ok()
		if good && err == nil {
			return nil
		}
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return fmt.Errorf("not in time: %s (%v)", strings.Join(l.words, " "), err)
		}
	}
}

// cmdWait sleeps for a duration, or waits until the named condition holds.
func (s *scriptRunner) cmdWait(ctx context.Context, l scriptCommand) error {
	if d, err := time.ParseDuration(l.arg(0)); err == nil {
		time.Sleep(d) // simulated time
		return nil
	}
	space := raftnodetest.SpaceID(l.arg(1))
	if l.arg(1) == "circle" {
		space = ident.CircleShard
	}
	checks := map[string]func() (bool, error){
		// SPACE BOX…: exactly these boxes are voters.
		"voters": func() (bool, error) { return s.circle.HasVotersExactlyOn(ctx, space, l.words[3:]...) },
		// SPACE BOX…: exactly these boxes hold a replica.
		"replicas": func() (bool, error) { return s.circle.HasReplicasExactlyOn(ctx, space, l.words[3:]...) },
		// SPACE: every replica has all entries and all chunks.
		"complete": func() (bool, error) { return s.circle.AllReplicasComplete(ctx, space) },
		// SPACE: all replicas have the same state.
		"same": func() (bool, error) { return s.circle.ReplicaStatesEqual(space) },
		// SPACE: no box is still waiting for raft's result for a write.
		"settled": func() (bool, error) { return s.circle.AllWritesResolved(ctx, space) },
		// SPACE: every replica of the space is asleep, which is what an idle raft group does to
		// avoid sending heartbeats.
		"asleep": func() (bool, error) { return s.circle.AllReplicasAsleep(ctx, space) },
		// SPACE BOX: the box is the leader.
		"leads": func() (bool, error) { return s.circle.IsLeader(ctx, space, l.arg(2)) },
		// BOX: the box has no diverged copy of a replica's state (a branch) whose changes still
		// have to be merged back.
		"branches": func() (bool, error) {
			left, err := filepath.Glob(filepath.Join(s.circle.Box(l.arg(1)).Dir(), statedir.ShardsDir, "*"+statedir.SuffixBranch))
			return len(left) == 0, err
		},
		// SPACE BOX…: one of these boxes is the leader, and all of them know it. Other boxes are
		// ignored.
		"led": func() (bool, error) { return s.circle.AgreeOnLeader(ctx, space, l.words[3:]...) },
		// SPACE BOX: the box knows that it is partitioned.
		"apart": func() (bool, error) { return s.circle.IsPartitioned(ctx, space, l.arg(2)) },
	}
	check := checks[l.arg(0)]
	if check == nil {
		return errors.New("unknown condition")
	}
	return s.waitUntil(ctx, l, check)
}

// cmdStatus prints which peers the box considers offline, and the status of each of its shards.
func (s *scriptRunner) cmdStatus(ctx context.Context, l scriptCommand) error {
	b := s.circle.Box(l.arg(0))
	st, err := b.Node.Status(ctx)
	if err != nil {
		return err
	}
	var offline []string
	for _, o := range st.OtherBoxes {
		if !o.Online {
			offline = append(offline, s.circle.BoxName(o.Box))
		}
	}
	slices.Sort(offline)
	if len(offline) > 0 {
		s.printLine("silent: %s", strings.Join(offline, ", "))
	}
	for _, sh := range st.Shards {
		s.printLine("%s", s.circle.FormatShardStatus(sh))
	}
	return nil
}
