package ops

import (
	"cmp"
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
)

// Addresses manages the addresses that keepers enter for boxes.
type Addresses struct {
	Circle *circle.Circle
}

// Operations returns the operations of this family.
func (s Addresses) Operations() []Operation {
	return []Operation{
		bind(api.ListAddresses, s.list),
		bind(api.SetAddress, s.set),
	}
}

func (s Addresses) list(context.Context, api.Caller, api.None) ([]api.BoxAddress, error) {
	all, err := s.Circle.BoxAddresses()
	list := []api.BoxAddress{}
	for _, a := range all {
		list = append(list, api.BoxAddress(a))
	}
	return list, err
}

func (s Addresses) set(ctx context.Context, by api.Caller, in api.SetAddressRequest) (api.SetAddressResult, error) {
	box, err := s.Circle.FindBox(cmp.Or(in.Box, string(s.Circle.BoxID())))
	if err != nil {
		return api.SetAddressResult{}, err
	}
	message, err := s.Circle.SetBoxAddress(ctx, by.Translator, by.Account, box, in.Address)
	return api.SetAddressResult{Message: message}, err
}
