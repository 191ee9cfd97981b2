package raftnode_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// runScript runs a test script. A script consists of blocks. Each block has commands, a line
// "----", and the expected output of the commands, and ends with an empty line. The first block may
// configure the circle:
//
//	circle keep=8 cut=16 latency=20ms
//
// If rewrite is true, runScript writes the actual output to the file instead of comparing it.
// runScript must be called in a synctest bubble. scriptRunner.commands lists the available
// commands.
func runScript(t *testing.T, file string, cfg raftnodetest.Config, rewrite bool) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	s := &scriptRunner{t: t, cfg: cfg}
	defer s.close()
	for _, block := range parseScript(string(text)) {
		got := s.runBlock(block.commands)
		if got != block.wantOutput && !rewrite {
			t.Errorf("%s:%d: %s\ngot:\n%swant:\n%s", file, block.startLine, block.commands, got, block.wantOutput)
			if s.circle != nil {
				s.circle.Logs.Dump(t, 60)
			}
			return // later blocks depend on this one
		}
		fmt.Fprintf(&out, "%s%s----\n%s\n", block.comment, block.commands, got)
	}
	if rewrite {
		if err := os.WriteFile(file, bytes.TrimSuffix(out.Bytes(), []byte("\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// scriptBlock is one block of a script: its comment, its commands and their expected output.
type scriptBlock struct {
	startLine                     int
	comment, commands, wantOutput string
}

func parseScript(source string) []scriptBlock {
	var blocks []scriptBlock
	b, inExpected := scriptBlock{startLine: 1}, false
	for i, text := range strings.Split(source, "\n") {
		switch {
		case inExpected && text == "":
			blocks = append(blocks, b)
			b, inExpected = scriptBlock{startLine: i + 2}, false
		case inExpected:
			b.wantOutput += text + "\n"
		case text == "----":
			inExpected = true
		case strings.HasPrefix(text, "#") || text == "":
			b.comment += text + "\n"
		default:
			b.commands += text + "\n"
		}
	}
	if inExpected {
		blocks = append(blocks, b)
	}
	return blocks
}

// scriptRunner holds the state of one run of a script.
type scriptRunner struct {
	t          *testing.T
	cfg        raftnodetest.Config
	circle     *raftnodetest.Circle
	out        strings.Builder
	writeLoads map[string]*backgroundWriteLoad
}

// backgroundWriteLoad is a series of writes that runs concurrently with the script.
type backgroundWriteLoad struct {
	stop     chan struct{}
	done     chan writeLoadResult
	maxFiles int // files to write; 0 means until stopped
}

// writeLoadResult summarizes the writes of a finished backgroundWriteLoad.
type writeLoadResult struct {
	fileCount, replicatedFileCount int // all files; those durable in two or more houses
	failures                       []string
}

func (s *scriptRunner) close() {
	if s.circle != nil {
		s.circle.Close()
	}
}

// scriptCommandTimeout is how long a command may take, in simulated time.
const scriptCommandTimeout = 5 * time.Minute

func (s *scriptRunner) runBlock(commands string) string {
	s.out.Reset()
	for _, text := range strings.Split(strings.TrimSpace(commands), "\n") {
		ctx, cancel := context.WithTimeout(s.t.Context(), scriptCommandTimeout)
		switch err := s.runCommand(ctx, parseCommandLine(text)); {
		case errors.Is(err, raftnode.ErrPartitioned):
			s.printLine("%v", raftnode.ErrPartitioned) // the wrapping error's text may differ between runs
		case err != nil:
			s.printLine("error: %v", err)
		}
		cancel()
	}
	return s.out.String()
}

func (s *scriptRunner) printLine(format string, args ...any) {
	fmt.Fprintf(&s.out, format+"\n", args...)
}

// scriptCommand is one parsed command. Its key=value arguments are in opts, and all other words are
// in words.
type scriptCommand struct {
	words []string
	opts  map[string]string
}

func parseCommandLine(text string) scriptCommand {
	l := scriptCommand{opts: map[string]string{}}
	for _, w := range strings.Fields(text) {
		if k, v, ok := strings.Cut(w, "="); ok {
			l.opts[k] = v
		} else {
			l.words = append(l.words, w)
		}
	}
	return l
}

// arg returns argument i, counting from 0 after the command name, or "" if there is none.
func (c scriptCommand) arg(i int) string {
	if i+1 < len(c.words) {
		return c.words[i+1]
	}
	return ""
}

// intOption returns the value of an option as an integer, or 0 if it is missing or malformed.
func (c scriptCommand) intOption(key string) int {
	n, _ := strconv.Atoi(c.opts[key])
	return n
}

func (s *scriptRunner) runCommand(ctx context.Context, l scriptCommand) error {
	if s.circle == nil {
		if err := s.createCircle(l); err != nil || l.words[0] == "circle" {
			return err
		}
	}
	command := s.commandHandlers()[l.words[0]]
	if command == nil {
		return fmt.Errorf("unknown command %q", l.words[0])
	}
	return command(ctx, l)
}

// createCircle creates the circle before the first command runs. If that command is "circle", its
// options configure the circle.
func (s *scriptRunner) createCircle(l scriptCommand) error {
	if l.words[0] == "circle" {
		s.cfg.RetainedLogEntries, s.cfg.CompactionThreshold = uint64(l.intOption("keep")), uint64(l.intOption("cut"))
		if d, err := time.ParseDuration(l.opts["promote"]); err == nil {
			s.cfg.SecondVoterDelay = d
		}
	}
	s.circle, s.writeLoads = raftnodetest.New(s.t, s.cfg), map[string]*backgroundWriteLoad{}
	latency, _ := time.ParseDuration(l.opts["latency"])
	s.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: latency, Jitter: latency / 4})
	return nil
}

func (s *scriptRunner) commandHandlers() map[string]func(context.Context, scriptCommand) error {
	return map[string]func(context.Context, scriptCommand) error{
		"add-box":   s.cmdAddBox,      // BOX [house=HOUSE]
		"space":     s.cmdCreateSpace, // NAME [at=BOX] [copies=N]
		"put":       s.cmdPut,         // BOX SPACE PATH TEXT [size=BYTES] [insist=HOUSES]
		"get":       s.cmdGet,         // BOX SPACE PATH
		"mkdir":     s.cmdMkdir,       // BOX SPACE PATH
		"move":      s.cmdMove,        // BOX SPACE PATH PATH
		"remove":    s.cmdRemove,      // BOX SPACE PATH
		"list":      s.cmdList,        // BOX SPACE [PATH]
		"removed":   s.cmdListTrash,   // BOX SPACE
		"partition": s.cmdPartition,   // BOX… [/ BOX…]: unlisted boxes form one more group
		"cut":       s.cmdCutLink,     // FROM TO: cuts one direction only
		"heal":      s.cmdHealNetwork,
		"crash":     s.cmdCrash,                 // BOX… or "all"
		"restart":   s.cmdRestart,               // BOX… or "all"
		"stop":      s.cmdStop,                  // BOX…
		"burn":      s.cmdDestroyBox,            // BOX: destroys the box and its disk
		"gone":      s.cmdDeclareLost,           // BOX [replacement=BOX]: declares the box lost
		"takeover":  s.cmdTakeover,              // BOX: continues the circle without the boxes that are down
		"home":      s.cmdRejoin,                // BOX: rejoins the boxes that continued without it
		"give-way":  s.cmdMergeBoxAfterTakeover, // BOX: abandons its diverged state and adopts that of the other boxes
		"replace":   s.cmdReplaceBox,            // OLD NEW house=HOUSE: adds box NEW and declares box OLD lost
		"compact":   s.cmdWaitForCompaction,     // BOX SPACE: waits until the box has compacted the log
		"snapshot":  s.cmdPrintWhetherSnapshotSent,
		"load":      s.cmdStartWriteLoad, // NAME BOX SPACE every=DURATION [count=FILES]: writes files in the background
		"load-end":  s.cmdEndWriteLoad,   // NAME [anywhere]: ends the background writes that "load" started
		"wait":      s.cmdWait,           // DURATION or CONDITION…: see cmdWait
		"status":    s.cmdStatus,         // BOX
	}
}

func (s *scriptRunner) cmdAddBox(ctx context.Context, l scriptCommand) error {
	house := l.opts["house"]
	if house == "" {
		house = l.arg(0) + " house"
	}
	_, err := s.circle.AddBox(ctx, l.arg(0), house)
	return err
}

func (s *scriptRunner) cmdCreateSpace(ctx context.Context, l scriptCommand) error {
	at := s.circle.AnyRunningBox()
	if l.opts["at"] != "" {
		at = s.circle.Box(l.opts["at"])
	}
	_, err := at.CreateSpaceWithCopies(ctx, l.arg(0), l.intOption("copies"))
	return err
}

// boxAndSpace returns the box and the space that the first two arguments of a command name.
func (s *scriptRunner) boxAndSpace(l scriptCommand) (*raftnodetest.Box, ident.ShardID) {
	b := s.circle.Box(l.arg(0))
	if b.Node == nil {
		s.t.Fatalf("%v: box %s is down", l.words, b.Name)
	}
	if l.arg(1) == "circle" {
		return b, ident.CircleShard
	}
	return b, raftnodetest.SpaceID(l.arg(1))
}

// printWriteResult prints the result of a write.
func (s *scriptRunner) printWriteResult(out catalog.Outcome, copies int, err error) error {
	switch {
	case errors.Is(err, raftnode.ErrNotEnoughHouses):
		s.printLine("needs one more house")
	case err != nil:
		return err
	case out.Status != catalog.Done:
		s.printLine("%v %s, kept in %s", out.Status, out.Name, formatHouseCount(copies))
	default:
		s.printLine("kept in %s", formatHouseCount(copies))
	}
	return nil
}

func formatHouseCount(n int) string {
	if n == 1 {
		return "1 house"
	}
	return fmt.Sprintf("%d houses", n)
}

func (s *scriptRunner) cmdPut(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	data := []byte(strings.Join(l.words[min(4, len(l.words)):], " "))
	if size := l.intOption("size"); size > 0 {
		data = PatternBytes(size)
	}
	op, err := b.PreparePutFile(ctx, space, l.arg(2), data)
	if err != nil {
		return err
	}
	return s.printWriteResult(b.Node.Space(space).Write(ctx, b.KeeperAccountID, op, l.intOption("insist")))
}

// PatternBytes returns n bytes of deterministic test data.
func PatternBytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i*7 + i>>10)
	}
	return b
}

func (s *scriptRunner) cmdGet(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	data, err := b.ReadFile(ctx, space, l.arg(2))
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		s.printLine("not found")
	case err != nil:
		return err
	case len(data) > 100:
		s.printLine("%d bytes, hash %.4x", len(data), sha256.Sum256(data))
	default:
		s.printLine("%s", data)
	}
	return nil
}

func (s *scriptRunner) cmdMkdir(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	return s.printWriteResult(b.Mkdir(ctx, space, l.arg(2)))
}

func (s *scriptRunner) cmdMove(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	return s.printWriteResult(b.Move(ctx, space, l.arg(2), l.arg(3)))
}

func (s *scriptRunner) cmdRemove(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	return s.printWriteResult(b.Remove(ctx, space, l.arg(2)))
}

func (s *scriptRunner) cmdList(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	entries, err := b.Node.Space(space).List(ctx, l.arg(2), "", 1000)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range entries {
		name := e.Name
		if e.IsDir {
			name += "/"
		}
		names = append(names, name)
	}
	s.printLine("%s", strings.Join(names, ", "))
	return nil
}

func (s *scriptRunner) cmdListTrash(ctx context.Context, l scriptCommand) error {
	b, space := s.boxAndSpace(l)
	rows, err := b.Node.Space(space).ListTrash(ctx, "", 1000)
	for _, r := range rows {
		s.printLine("%s", r.Path)
	}
	return err
}
