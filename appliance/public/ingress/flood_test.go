package ingress

import (
	"bytes"
	"context"
	"errors"
	"net"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// pipeStream is an in-process stream.
type pipeStream struct{ net.Conn }

func (p pipeStream) CloseWrite() error { return nil }
func (p pipeStream) Reset() error      { return p.Close() }

// exchangeFloodReport sends a flood report from a relay to a box and returns the errors of both
// sides.
func exchangeFloodReport(t *testing.T, f FloodReport, record func(context.Context, FloodReport) error) (sendErr, handleErr error) {
	a, b := net.Pipe()
	ended := make(chan error, 1)
	sendErr = SendFloodReport(t.Context(), func(context.Context, ident.BoxID, string) (p2papi.Stream, error) {
		go func() { ended <- HandleFloodReport(t.Context(), pipeStream{b}, record) }()
		return pipeStream{a}, nil
	}, identtest.Key(1).BoxID(), f)
	return sendErr, <-ended
}

// TestSendFloodReport_ReturnsWhetherRecorded checks that a relay learns whether the box recorded
// its report.
func TestSendFloodReport_ReturnsWhetherRecorded(t *testing.T) {
	var recorded []int
	record := func(_ context.Context, f FloodReport) error { recorded = append(recorded, f.RefusedCount); return nil }
	if sendErr, handleErr := exchangeFloodReport(t, FloodReport{RefusedCount: 200}, record); sendErr != nil || handleErr != nil {
		t.Errorf("told: %v, %v", sendErr, handleErr)
	}
	if sendErr, handleErr := exchangeFloodReport(t, FloodReport{}, record); !errors.Is(sendErr, errFloodNotRecorded) || handleErr == nil {
		t.Errorf("told of nobody: %v, %v", sendErr, handleErr)
	}
	if len(recorded) != 1 || recorded[0] != 200 {
		t.Errorf("noted %v", recorded)
	}
	errPartitioned := errors.New("apart")
	if sendErr, handleErr := exchangeFloodReport(t, FloodReport{RefusedCount: 200}, func(context.Context, FloodReport) error { return errPartitioned }); !errors.Is(sendErr, errFloodNotRecorded) || !errors.Is(handleErr, errPartitioned) {
		t.Errorf("told a box that is apart: %v, %v", sendErr, handleErr)
	}
}

// recordingStream is a stream that returns fixed input and records what is written to it.
type recordingStream struct {
	pipeStream
	input  *bytes.Reader
	output bytes.Buffer
}

func (s *recordingStream) Read(b []byte) (int, error)  { return s.input.Read(b) }
func (s *recordingStream) Write(b []byte) (int, error) { return s.output.Write(b) }

func FuzzTold(f *testing.F) {
	var good bytes.Buffer
	if err := wire.Write(&good, refusedConnectionsMessage{200}); err != nil {
		f.Fatal(err)
	}
	f.Add(good.Bytes())
	f.Add([]byte{0, 0, 0, 3, 0xa1, 1, 0x20})
	f.Fuzz(func(t *testing.T, b []byte) {
		a, _ := net.Pipe()
		p := &recordingStream{pipeStream: pipeStream{a}, input: bytes.NewReader(b)}
		recorded := 0
		err := HandleFloodReport(t.Context(), p, func(_ context.Context, f FloodReport) error { recorded = f.RefusedCount; return nil })
		if (err == nil) != (recorded > 0) || recorded > maxReportedRefusals {
			t.Errorf("noted %d, %v", recorded, err)
		}
		var reply acceptReply
		if wire.Read(&p.output, 16, &reply) != nil || reply.OK != (err == nil) {
			t.Errorf("answered %+v to %v", reply, err)
		}
	})
}
