package ops

import (
	"context"
	"reflect"

	"redhen/appliance/frontend/api"
)

// opener finds what a request names, such as a space, and checks that the caller may use it.
type opener[T any] struct {
	field string // the string field of the request that holds the name
	open  func(ctx context.Context, by api.Caller, name string) (T, error)
}

// opened returns an implementation that passes the result of o to fn. It panics if the request type
// lacks the opener's field.
func opened[T, In, Out any](o opener[T], fn func(context.Context, T, In) (Out, error)) func(context.Context, api.Caller, In) (Out, error) {
	field, ok := reflect.TypeFor[In]().FieldByName(o.field)
	if !ok {
		panic("ops: request without the field " + o.field)
	}
	return func(ctx context.Context, by api.Caller, in In) (out Out, _ error) {
		found, err := o.open(ctx, by, reflect.ValueOf(in).FieldByIndex(field.Index).String())
		if err != nil {
			return out, err
		}
		return fn(ctx, found, in)
	}
}

// openedAction is like opened for an operation that has no response.
func openedAction[T, In any](o opener[T], fn func(context.Context, T, In) error) func(context.Context, api.Caller, In) (api.None, error) {
	return opened(o, func(ctx context.Context, found T, in In) (api.None, error) { return api.None{}, fn(ctx, found, in) })
}
