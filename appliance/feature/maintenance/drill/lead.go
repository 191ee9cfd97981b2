package drill

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Progress reports the stage that a drill (a simulated outage of one house) has reached. In
// [StageProbed], ProbeResult is the result of the login, read and write test that a box has just
// finished.
type Progress struct {
	Stage       string
	ProbeResult *ProbeResult
}

// The stages of a drill.
const (
	StageRequesting = "asking" // the boxes of the house are being asked to simulate an outage
	StageOffline    = "silent" // the boxes of the house are offline
	StageProbed     = "proof"  // a box has finished its login, read and write test
	StageRecovered  = "back"   // the boxes of the house are online again
)

// drillPlan holds the participants and the credentials of one drill, a simulated outage of one
// house.
type drillPlan struct {
	outageOrder   OutageOrder
	targetHouse   roster.House
	targetBoxes   []roster.Box // the boxes of the target house
	otherBoxes    []roster.Box // the boxes of all other houses, including this box
	keeperAccount circlestate.Account
	keeperKey     ident.Key
	sessionToken  string
	keeperSpace   *space.FS
}

// Run makes a house simulate an outage on behalf of a keeper, and returns the signed report. It
// calls onProgress for each step. The house comes back online even if ctx is cancelled.
func (runner *Runner) Run(ctx context.Context, house, keeper, password string, onProgress func(Progress)) (Report, error) {
	if !runner.runMu.TryLock() {
		return Report{}, ErrAlreadyRunning
	}
	defer runner.runMu.Unlock()
	p, err := runner.prepare(ctx, house, keeper, password)
	if err != nil {
		return Report{}, err
	}
	if err := runner.checkCircleHealthy(ctx, p); err != nil {
		return Report{}, err
	}
	probePath := fmt.Sprintf("/Fire drill %s.txt", hex.EncodeToString(p.outageOrder.ID[:4]))
	text := "Written before " + p.targetHouse.Name + " played dead.\n"
	if _, err := p.keeperSpace.Put(ctx, probePath, strings.NewReader(text), space.PutOptions{Size: int64(len(text))}); err != nil {
		return Report{}, err
	}
	defer func() {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		if _, err := p.keeperSpace.Remove(cleanupCtx, probePath, space.WriteOptions{}); err != nil {
			runner.cfg.Logger.Warn("cannot remove drill probe file", "path", probePath, "err", err)
		}
	}()
	onProgress(Progress{Stage: StageRequesting})
	for _, kind := range []int{kindCheckOutageOrder, kindStartOutage} {
		if err := runner.sendOutageOrder(ctx, p, kind); err != nil {
			return Report{}, err
		}
	}
	return runner.probeAndReportOutage(ctx, p, drillRequest{Kind: kindProbe, OutageOrder: p.outageOrder, SessionToken: p.sessionToken, ProbeFilePath: probePath, ProbeFileContent: text}, onProgress)
}

// prepare plans a simulated outage of the named house. It determines which boxes go offline and
// which stay online, signs the outage order with the keeper's key, and logs the keeper in for the
// read and write tests.
func (runner *Runner) prepare(ctx context.Context, house, keeper, password string) (p drillPlan, err error) {
	err = runner.readState(func(v circlestate.View, r *roster.State) error {
		var ok bool
		if p.keeperAccount, ok = account.FindByName(v, keeper); !ok {
			return account.ErrUnknownAccount
		}
		me, _ := r.Box(runner.cfg.LocalBoxID)
		houses := r.ActiveHouses()
		i := slices.IndexFunc(houses, func(h roster.House) bool { return h.Name == house && len(h.ActiveBoxIDs) > 0 })
		switch {
		case i < 0:
			return fmt.Errorf("%w: %q", ErrHouseNotFound, house)
		case houses[i].ID == me.House && len(houses) < 2:
			return ErrOnlyOneHouse
		case houses[i].ID == me.House:
			return ErrOwnHouse
		}
		p.targetHouse = houses[i]
		for _, b := range r.ActiveBoxes() {
			if b.House == p.targetHouse.ID {
				p.targetBoxes = append(p.targetBoxes, b)
			} else {
				p.otherBoxes = append(p.otherBoxes, b)
			}
		}
		p.outageOrder = OutageOrder{CircleID: r.Circle(), HouseID: p.targetHouse.ID, IssuedAtMillis: runner.cfg.Now().UnixMilli()}
		return nil
	})
	if err != nil {
		return p, err
	}
	if p.keeperKey, err = runner.cfg.Authenticator.UnlockKeeperKey(ctx, p.keeperAccount.ID, password); err != nil {
		return p, err
	}
	rand.Read(p.outageOrder.ID[:]) // never fails
	p.outageOrder.sign(p.keeperKey)
	var s account.Session
	if p.sessionToken, s, err = runner.cfg.Authenticator.Login(ctx, p.keeperAccount.LoginName, password); err != nil {
		return p, err
	}
	p.keeperSpace, err = runner.cfg.OpenSpace(ctx, s.Account, s.LoginName)
	return p, err
}

// checkCircleHealthy returns [ErrCircleDegraded] unless it is safe to simulate an outage: every box must
// be online and every space must be fully replicated.
func (runner *Runner) checkCircleHealthy(ctx context.Context, p drillPlan) error {
	if n := len(runner.offlineBoxes(ctx, slices.Concat(p.targetBoxes, p.otherBoxes))); n > 0 {
		return fmt.Errorf("%w: %d boxes are not responding", ErrCircleDegraded, n)
	}
	r, err := runner.cfg.StatusReporter.Report(ctx)
	if err != nil {
		return err
	}
	for _, s := range r.Spaces {
		if !s.IsComplete() {
			return fmt.Errorf("%w: %s", ErrCircleDegraded, s.Description)
		}
	}
	return nil
}

// offlineBoxes returns those of boxes that this box considers offline.
func (runner *Runner) offlineBoxes(ctx context.Context, boxes []roster.Box) (offline []roster.Box) {
	st, _ := runner.cfg.RaftNode.Status(ctx) // on an error, all other boxes count as offline
	online := map[ident.BoxID]bool{runner.cfg.LocalBoxID: true}
	for _, b := range st.OtherBoxes {
		online[b.Box] = b.Online
	}
	for _, b := range boxes {
		if !online[b.ID] {
			offline = append(offline, b)
		}
	}
	return offline
}

// sendOutageOrder sends the keeper's signed outage order to every box of the house that is to go offline,
// and returns the first refusal. The argument kind is kindCheckOutageOrder or kindStartOutage.
func (runner *Runner) sendOutageOrder(ctx context.Context, p drillPlan, kind int) error {
	for _, b := range p.targetBoxes {
		a, err := runner.sendRequest(ctx, b.ID, drillRequest{Kind: kind, OutageOrder: p.outageOrder}, requestTimeout)
		if err != nil {
			runner.cfg.Logger.Info("box did not answer drill request", "box", b.ID.Short(), "err", err)
			a.RefusalReason = refusedNoResponse
		}
		if a.RefusalReason != "" {
			return &RefusedError{b.Name, a.RefusalReason}
		}
	}
	return nil
}

func (runner *Runner) sendRequest(ctx context.Context, to ident.BoxID, q drillRequest, timeout time.Duration) (a drillResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := runner.cfg.Network.Open(ctx, to, drillProtocol)
	if err != nil {
		return a, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := wire.Write(s, q); err != nil {
		return a, err
	}
	return a, wire.Read(s, maxMessageSize, &a)
}

// probeAndReportOutage waits for the target house to go offline, has every other box run the login, read
// and write test q, and waits for the house to come back. It then signs and distributes the report.
func (runner *Runner) probeAndReportOutage(ctx context.Context, p drillPlan, q drillRequest, onProgress func(Progress)) (Report, error) {
	r := Report{OutageOrder: p.outageOrder, HouseName: p.targetHouse.Name, KeeperName: account.FullName(p.keeperAccount), StartedAt: runner.cfg.Now().UnixMilli()}
	end := time.Now().Add(OutageDuration)
	r.HouseWentOffline = runner.waitUntil(ctx, end.Add(-OutageDuration/2), func() bool { return len(runner.offlineBoxes(ctx, p.targetBoxes)) == len(p.targetBoxes) })
	if r.HouseWentOffline {
		onProgress(Progress{Stage: StageOffline})
		r.ProbeResults = runner.probeAll(ctx, p, q, onProgress)
	}
	if r.HouseWentOffline = r.HouseWentOffline && time.Now().Before(end.Add(disconnectDelay)); r.HouseWentOffline {
		r.HouseWentOffline = len(runner.offlineBoxes(ctx, p.targetBoxes)) == len(p.targetBoxes)
	}
	r.CameBackOnline = runner.waitUntil(ctx, end.Add(2*OutageDuration), func() bool { return len(runner.offlineBoxes(ctx, p.targetBoxes)) == 0 })
	if r.CameBackOnline {
		onProgress(Progress{Stage: StageRecovered})
	}
	if err := ctx.Err(); err != nil {
		return Report{}, err
	}
	r.EndedAt = runner.cfg.Now().UnixMilli()
	r.sign(p.keeperKey)
	return r, runner.distributeReport(ctx, p, r)
}

// waitUntil waits until cond returns true. It returns false if the deadline passes or ctx is done
// first.
func (runner *Runner) waitUntil(ctx context.Context, deadline time.Time, cond func() bool) bool {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for !cond() {
		if ctx.Err() != nil || time.Now().After(deadline) {
			return false
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	return true
}

// probeAll runs the login, read and write test q concurrently on every box outside the house that
// simulates an outage.
func (runner *Runner) probeAll(ctx context.Context, p drillPlan, q drillRequest, onProgress func(Progress)) []ProbeResult {
	list := make([]ProbeResult, len(p.otherBoxes))
	var mu sync.Mutex // serializes the calls of onProgress
	var wg sync.WaitGroup
	for i, b := range p.otherBoxes {
		wg.Go(func() {
			if b.ID == runner.cfg.LocalBoxID {
				probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
				defer cancel()
				list[i] = runner.probe(probeCtx, q)
			} else if a, err := runner.sendRequest(ctx, b.ID, q, probeTimeout); err == nil {
				list[i] = a.ProbeResult
			} else {
				list[i] = ProbeResult{FailureMessage: truncateMessage(err.Error())}
			}
			list[i].BoxName = b.Name
			mu.Lock()
			defer mu.Unlock()
			onProgress(Progress{Stage: StageProbed, ProbeResult: &list[i]})
		})
	}
	wg.Wait()
	return list
}

// distributeReport sends the report of a simulated outage to every box and records the result in
// the circle's event log.
func (runner *Runner) distributeReport(ctx context.Context, p drillPlan, r Report) error {
	b := wire.MustMarshal(r)
	if err := runner.storeReport(b); err != nil {
		return err
	}
	for _, box := range slices.Concat(p.otherBoxes, p.targetBoxes) {
		if box.ID == runner.cfg.LocalBoxID {
			continue
		}
		if a, err := runner.sendRequest(ctx, box.ID, drillRequest{Kind: kindStoreReport, EncodedReport: b}, requestTimeout); err != nil || a.RefusalReason != "" {
			runner.cfg.Logger.Warn("box did not store drill report", "box", box.ID.Short(), "refused", string(a.RefusalReason), "err", err)
		}
	}
	minCopies := 0
	for i, result := range r.ProbeResults {
		if i == 0 || result.HousesWithCopyCount < minCopies {
			minCopies = result.HousesWithCopyCount
		}
	}
	good := "no"
	if r.Passed() {
		good = "yes"
	}
	_, err := runner.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{ID: r.OutageOrder.ID, LogEvent: &circlestate.Event{Type: "fire-drill", Attrs: map[string]string{
		"key": hex.EncodeToString(r.OutageOrder.ID[:]), "house": r.HouseName, "by": r.KeeperName, "good": good,
		"boxes": strconv.Itoa(len(r.ProbeResults)), "kept": strconv.Itoa(minCopies), "sig": hex.EncodeToString(r.Sig),
	}}})
	return err
}
