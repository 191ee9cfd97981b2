package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// probe verifies that this box accepts a session from another box, can read a file that was written
// before the outage, and can write a file.
func (runner *Runner) probe(ctx context.Context, q drillRequest) (p ProbeResult) {
	start := time.Now()
	p.BoxName, p.HouseName = runner.boxAndHouseNames()
	var errs []error
	step := func(done *bool, what string, do func() error) {
		if len(errs) > 0 {
			return
		}
		if err := do(); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
			return
		}
		*done = true
	}
	var fs *space.FS
	step(&p.LoginOK, "login", func() error {
		s, err := runner.cfg.Authenticator.VerifySession(q.SessionToken)
		if err == nil {
			fs, err = runner.cfg.OpenSpace(ctx, s.Account, s.LoginName)
		}
		return err
	})
	step(&p.ReadOK, "read", func() error { return verifyRead(ctx, fs, q.ProbeFilePath, q.ProbeFileContent) })
	step(&p.WriteOK, "write", func() (err error) {
		p.HousesWithCopyCount, err = verifyWrite(ctx, fs, fmt.Sprintf("%s %s.txt", strings.TrimSuffix(q.ProbeFilePath, ".txt"), runner.cfg.LocalBoxID.Short()))
		return err
	})
	p.DurationMillis = time.Since(start).Milliseconds()
	if err := errors.Join(errs...); err != nil {
		p.FailureMessage = truncateMessage(err.Error())
	}
	return p
}

// truncateMessage limits the length of an error message that goes into a report.
func truncateMessage(s string) string { return strings.ToValidUTF8(s[:min(len(s), 500)], "") }

func (runner *Runner) boxAndHouseNames() (box, house string) {
	_ = runner.readState(func(_ circlestate.View, r *roster.State) error { // a box without a circle has no names
		me, _ := r.Box(runner.cfg.LocalBoxID)
		h, _ := r.House(me.House)
		box, house = me.Name, h.Name
		return nil
	})
	return box, house
}

func verifyRead(ctx context.Context, fs *space.FS, path, want string) error {
	f, err := fs.Open(ctx, path)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err == nil && string(b) != want {
		err = errors.New("content differs from what was written")
	}
	return err
}

// verifyWrite writes a file, reads it back and removes it. It returns how many houses had the write
// when it was acknowledged.
func verifyWrite(ctx context.Context, fs *space.FS, path string) (copies int, err error) {
	const text = "People carried on here while another house played dead.\n"
	a, err := fs.Put(ctx, path, strings.NewReader(text), space.PutOptions{Size: int64(len(text))})
	if err != nil {
		return 0, err
	}
	if err := verifyRead(ctx, fs, path, text); err != nil {
		return a.DurableCopyCount, err
	}
	_, err = fs.Remove(ctx, path, space.WriteOptions{})
	return a.DurableCopyCount, err
}
