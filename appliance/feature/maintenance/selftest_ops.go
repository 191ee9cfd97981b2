package maintenance

import (
	"context"
	"errors"

	"redhen/appliance/feature/maintenance/selftest"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
)

// SelfTests tests the box's hardware.
type SelfTests struct {
	Tester *selftest.Tester
}

// Operations returns the operations of this family.
func (s SelfTests) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(StartSelfTest, s.start),
		ops.Bind(GetSelfTestReport, s.report),
	}
}

func (s SelfTests) start(ctx context.Context, by api.Caller, in SelfTestRequest) (SelfTestReport, error) {
	if err := s.Tester.Start(in.Full); errors.Is(err, selftest.ErrRunning) {
		return SelfTestReport{}, &i18n.Error{StableCode: "selftest-running", Key: "selftest.busy", Cause: err}
	} else if err != nil {
		return SelfTestReport{}, err
	}
	return s.report(ctx, by, api.None{})
}

func (s SelfTests) report(_ context.Context, by api.Caller, _ api.None) (SelfTestReport, error) {
	r, ok := s.Tester.Report()
	if !ok {
		return SelfTestReport{}, i18n.Refusal("no-selftest", "selftest.no-report")
	}
	tr := by.Translator
	out := SelfTestReport{
		Full: r.Full, Running: r.Running, StartedAt: r.StartedAt, Problems: r.ProblemCount(), Summary: r.Summary(tr),
		Results: []SelfTestResult{}, Overview: r.Overview(), Text: r.Text(),
	}
	for _, x := range r.Results {
		out.Results = append(out.Results, SelfTestResult{Part: string(x.Part), Verdict: string(x.Verdict), Message: x.Message(tr), Advice: x.Advice(tr), Details: x.Details})
	}
	return out, nil
}
