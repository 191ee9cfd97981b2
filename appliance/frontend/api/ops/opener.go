package ops

import (
	"context"
	"reflect"

	"redhen/appliance/frontend/api"
)

// Opener finds what a request names, such as a space, and checks that the caller may use it.
type Opener[T any] struct {
	Field string // the string field of the request that holds the name
	Open  func(ctx context.Context, by api.Caller, name string) (T, error)
}

// Opened returns an implementation that passes the result of o to fn. It panics if the request type
// lacks the opener's field.
func Opened[T, In, Out any](o Opener[T], fn func(context.Context, T, In) (Out, error)) func(context.Context, api.Caller, In) (Out, error) {
	field, ok := reflect.TypeFor[In]().FieldByName(o.Field)
	if !ok {
		panic("ops: request without the field " + o.Field)
	}
	return func(ctx context.Context, by api.Caller, in In) (out Out, _ error) {
		found, err := o.Open(ctx, by, reflect.ValueOf(in).FieldByIndex(field.Index).String())
		if err != nil {
			return out, err
		}
		return fn(ctx, found, in)
	}
}

// OpenedAction is like Opened for an operation that has no response.
func OpenedAction[T, In any](o Opener[T], fn func(context.Context, T, In) error) func(context.Context, api.Caller, In) (api.None, error) {
	return Opened(o, func(ctx context.Context, found T, in In) (api.None, error) { return api.None{}, fn(ctx, found, in) })
}
