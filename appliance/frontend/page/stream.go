package page

import (
	"context"

	"redhen/appliance/frontend/api"
)

// StartStream is like [Run] for a long operation, whose work continues as the job j. The job's
// progress starts as initial, and apply adds each line to it. If j is already running, StartStream
// only checks the request.
func StartStream[In any, Line api.ProgressLine, S any](q *Request, op api.StreamOp[In, Line], in In, j *Job[S], initial S, apply func(*S, Line)) error {
	work, err := Do(q, op.Job(), in)
	if err != nil {
		return err
	}
	j.Start(q, initial, func(ctx context.Context, report func(func(*S))) error {
		onLine := func(line Line) { report(func(s *S) { apply(s, line) }) }
		last, err := work(ctx, onLine)
		if err == nil {
			onLine(last)
		}
		return err
	})
	return nil
}
