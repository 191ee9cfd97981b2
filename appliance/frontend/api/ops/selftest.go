package ops

import (
	"context"
	"errors"

	"redhen/appliance/frontend/api"
	"redhen/appliance/system/selftest"
)

// SelfTests tests the box's hardware.
type SelfTests struct {
	Tester SelfTester
}

// Operations returns the operations of this family.
func (s SelfTests) Operations() []Operation {
	return []Operation{
		bind(api.StartSelfTest, s.start),
		bind(api.GetSelfTestReport, s.report),
	}
}

// SelfTester checks the hardware of the box. [selftest.Tester] implements it.
type SelfTester interface {
	Start(full bool) error
	Report() (selftest.Report, bool)
}

func (s SelfTests) start(ctx context.Context, by api.Caller, in api.SelfTestRequest) (api.SelfTestReport, error) {
	if err := s.Tester.Start(in.Full); errors.Is(err, selftest.ErrRunning) {
		return api.SelfTestReport{}, &api.Error{Code: "selftest-running", Message: "A self-test is already running. Nothing was changed. Follow it with redhen selftest --last."}
	} else if err != nil {
		return api.SelfTestReport{}, err
	}
	return s.report(ctx, by, api.None{})
}

func (s SelfTests) report(_ context.Context, by api.Caller, _ api.None) (api.SelfTestReport, error) {
	r, ok := s.Tester.Report()
	if !ok {
		return api.SelfTestReport{}, &api.Error{Code: "no-selftest", Message: "This box has not been tested yet. Nothing was changed. Start a test with redhen selftest."}
	}
	tr := by.Translator
	out := api.SelfTestReport{
		Full: r.Full, Running: r.Running, StartedAt: r.StartedAt, Problems: r.ProblemCount(), Summary: r.Summary(tr),
		Results: []api.SelfTestResult{}, Overview: r.Overview(), Text: r.Text(),
	}
	for _, x := range r.Results {
		out.Results = append(out.Results, api.SelfTestResult{Part: string(x.Part), Verdict: string(x.Verdict), Message: x.Message(tr), Advice: x.Advice(tr), Details: x.Details})
	}
	return out, nil
}
