package maintenance

import (
	"context"
	"encoding/base64"
	"time"

	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/wire"
)

// Drills runs fire drills.
type Drills struct {
	Runner DrillRunner
}

// Operations returns the operations of this family.
func (s Drills) Operations() []ops.Operation {
	return []ops.Operation{
		ops.BindStream(RunDrill, s.run),
		ops.Bind(GetDrillReport, s.lastReport),
		ops.BindAction(SetDrillConsent, s.setConsent),
	}
}

// DrillRunner runs drills, in which one house simulates an outage to test that the circle works
// without it. [drill.Runner] implements it.
type DrillRunner interface {
	Run(ctx context.Context, house, keeper, password string, onProgress func(drill.Progress)) (drill.Report, error)
	LastReport() (drill.Report, bool)
	SetOutageConsent(ctx context.Context, consents bool) error
}

var _ DrillRunner = (*drill.Runner)(nil)

func newDrillBoxResult(p drill.ProbeResult) DrillBoxResult {
	return DrillBoxResult{
		BoxName:         p.BoxName,
		LoginOK:         p.LoginOK,
		ReadOK:          p.ReadOK,
		WriteOK:         p.WriteOK,
		TestWriteCopies: p.HousesWithCopyCount,
		DurationSeconds: float64(p.DurationMillis) / 1000,
		FailureReason:   p.FailureMessage,
	}
}

func newDrillReport(tr *i18n.Translator, r drill.Report) *DrillReport {
	out := &DrillReport{
		HouseName: r.HouseName, KeeperName: r.KeeperName, StartedAt: time.UnixMilli(r.StartedAt), EndedAt: time.UnixMilli(r.EndedAt), HouseWasSilent: r.HouseWentOffline, HouseCameBack: r.CameBackOnline,
		Passed: r.Passed(), BoxResults: []DrillBoxResult{}, Message: r.Summary(tr), SignedReport: base64.StdEncoding.EncodeToString(wire.MustMarshal(r)),
	}
	for _, p := range r.ProbeResults {
		out.BoxResults = append(out.BoxResults, newDrillBoxResult(p))
	}
	return out
}

func (s Drills) lastReport(_ context.Context, by api.Caller, _ api.None) (DrillReport, error) {
	r, ok := s.Runner.LastReport()
	if !ok {
		return DrillReport{}, i18n.Refusal("no-drill", "drill.no-report")
	}
	return *newDrillReport(by.Translator, r), nil
}

func (s Drills) setConsent(ctx context.Context, _ api.Caller, in DrillConsentRequest) error {
	return s.Runner.SetOutageConsent(ctx, in.Consents)
}

func (s Drills) run(_ context.Context, by api.Caller, in DrillRequest) (api.Job[DrillProgress], error) {
	return func(ctx context.Context, send func(DrillProgress)) (DrillProgress, error) {
		report, err := s.Runner.Run(ctx, in.HouseName, in.KeeperLogin, in.Password, func(step drill.Progress) {
			line := DrillProgress{Stage: step.Stage}
			if step.ProbeResult != nil {
				line.BoxResult = new(newDrillBoxResult(*step.ProbeResult))
			}
			send(line)
		})
		if err != nil {
			return DrillProgress{}, err
		}
		return DrillProgress{Report: newDrillReport(by.Translator, report)}, nil
	}, nil
}
