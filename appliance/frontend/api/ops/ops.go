// Package ops binds the declarations of operations to their implementations. Commands reach an
// operation through package apiserver, and pages call it in the same process. Both go through a
// [Registry], which checks the declared access first.
//
// A family of operations is a struct with its dependencies, whose method Operations binds each
// declaration. This package has the families that package boxapi declares. Features have the others.
package ops

import (
	"context"
	"net/http"
	"reflect"

	"redhen/appliance/frontend/api"
)

// Operation is a declaration together with its implementation. Only a [Registry] can run it.
type Operation struct {
	api.Declaration
	Kind Kind
	// In is the type of the request. Out is the type of the response, or of one line of a stream. It
	// is nil for [KindRaw].
	In, Out reflect.Type

	run func(ctx context.Context, by api.Caller, in any) (any, error)
}

// Kind is the kind of an operation's result.
type Kind uint8

const (
	KindJSON   Kind = iota // a value of type Out
	KindStream             // an [api.Job] for lines of type Out
	KindRaw                // an [http.Handler] that writes the response
)

// Bind implements an operation with fn.
func Bind[In, Out any](op api.Op[In, Out], fn func(context.Context, api.Caller, In) (Out, error)) Operation {
	return Operation{api.Declaration(op), KindJSON, reflect.TypeFor[In](), reflect.TypeFor[Out](), func(ctx context.Context, by api.Caller, in any) (any, error) {
		return fn(ctx, by, in.(In))
	}}
}

// BindAction implements an operation that has no response.
func BindAction[In any](op api.Op[In, api.None], fn func(context.Context, api.Caller, In) error) Operation {
	return Bind(op, func(ctx context.Context, by api.Caller, in In) (api.None, error) { return api.None{}, fn(ctx, by, in) })
}

// BindStream implements a long operation. fn checks the request and returns the work.
func BindStream[In any, Line api.ProgressLine](op api.StreamOp[In, Line], fn func(context.Context, api.Caller, In) (api.Job[Line], error)) Operation {
	o := Bind(op.Job(), fn)
	o.Kind, o.Out = KindStream, reflect.TypeFor[Line]()
	return o
}

// BindRaw implements an operation whose response is not JSON. The caller must serve the handler that
// fn returns exactly once.
func BindRaw[In any](op api.RawOp[In], fn func(context.Context, api.Caller, In) (http.Handler, error)) Operation {
	o := Bind(api.Op[In, http.Handler](op), fn)
	o.Kind, o.Out = KindRaw, nil
	return o
}

// ConvertErrors passes the errors of operations through convert.
func ConvertErrors(convert func(error) error, list ...Operation) []Operation {
	for i, op := range list {
		list[i].run = func(ctx context.Context, by api.Caller, in any) (any, error) {
			out, err := op.run(ctx, by, in)
			if err != nil {
				err = convert(err)
			}
			return out, err
		}
	}
	return list
}
