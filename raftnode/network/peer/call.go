package peer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/network/transport"
)

// CallFor is the time for one call from box to box.
const CallFor = 30 * time.Second

const (
	maxQuestion = 2 << 20 // bytes: twice the largest entry
	listPart    = 1024    // rows
	maxParts    = 4096
)

// Line is how boxes ask each other: one question on a stream, and one answer or a list.
type Line struct {
	Net    transport.Network
	Logger *slog.Logger
	Open   <-chan struct{} // questions to this box wait until it is closed
}

// Call asks another box one question and reads one answer.
func (l Line) Call(ctx context.Context, to ident.BoxID, service string, question, answer any) error {
	return l.ask(ctx, to, service, question, func(s transport.Stream) error {
		s.CloseWrite()
		return wire.Read(s, 0, answer)
	})
}

// CallList asks a question whose answer is a list: in parts, the last one empty.
func CallList[T any](ctx context.Context, l Line, to ident.BoxID, service string, question any) (list []T, _ error) {
	err := l.ask(ctx, to, service, question, func(s transport.Stream) error {
		for len(list) <= maxParts*listPart {
			var part []T
			if err := wire.Read(s, 0, &part); err != nil || len(part) == 0 {
				return err
			}
			list = append(list, part...)
		}
		return wire.ErrTooLarge
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

func (l Line) ask(ctx context.Context, to ident.BoxID, service string, question any, read func(transport.Stream) error) error {
	s, err := l.Net.Dial(ctx, to, service)
	if err == nil {
		defer s.Close()
		defer context.AfterFunc(ctx, func() { s.Reset() })()
		err = wire.Write(s, question)
	}
	if err == nil {
		err = read(s)
	}
	if err != nil {
		return fmt.Errorf("call %s at %s: %w", service, to.Short(), err)
	}
	return nil
}

// Serve answers Call. After an error the other box gets no answer.
func Serve[Q, A any](l Line, service string, answer func(context.Context, ident.BoxID, Q) (A, error)) {
	serve(l, service, answer, func(s transport.Stream, a A) error { return wire.Write(s, a) })
}

// ServeList answers CallList.
func ServeList[Q, T any](l Line, service string, answer func(context.Context, ident.BoxID, Q) ([]T, error)) {
	serve(l, service, answer, func(s transport.Stream, list []T) error {
		for _, part := range append(slices.Collect(slices.Chunk(list, listPart)), []T{}) {
			if err := errors.Join(s.SetDeadline(time.Now().Add(CallFor)), wire.Write(s, part)); err != nil {
				return err
			}
		}
		return nil
	})
}

func serve[Q, A any](l Line, service string, answer func(context.Context, ident.BoxID, Q) (A, error), write func(transport.Stream, A) error) {
	l.Net.Handle(service, func(ctx context.Context, from ident.BoxID, s transport.Stream) {
		select {
		case <-l.Open:
		case <-ctx.Done():
			return
		}
		var question Q
		if err := errors.Join(s.SetDeadline(time.Now().Add(CallFor)), wire.Read(s, maxQuestion, &question)); err != nil {
			l.Logger.Warn("call refused", "service", service, "box", from.Short(), "err", err)
			return
		}
		a, err := answer(ctx, from, question)
		if err == nil {
			err = write(s, a)
		}
		if err != nil {
			l.Logger.Debug("no answer", "service", service, "err", err)
		}
	})
}
