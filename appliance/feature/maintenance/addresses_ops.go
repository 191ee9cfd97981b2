package maintenance

import (
	"cmp"
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
)

// Addresses manages the addresses that keepers enter for boxes.
type Addresses struct {
	Circle *circle.Circle
}

// Operations returns the operations of this family.
func (s Addresses) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(ListAddresses, s.list),
		ops.Bind(SetAddress, s.set),
	}
}

func (s Addresses) list(context.Context, api.Caller, api.None) ([]BoxAddress, error) {
	all, err := s.Circle.BoxAddresses()
	list := []BoxAddress{}
	for _, a := range all {
		list = append(list, BoxAddress(a))
	}
	return list, err
}

func (s Addresses) set(ctx context.Context, by api.Caller, in SetAddressRequest) (SetAddressResult, error) {
	box, err := s.Circle.FindBox(cmp.Or(in.Box, string(s.Circle.BoxID())))
	if err != nil {
		return SetAddressResult{}, err
	}
	message, err := s.Circle.SetBoxAddress(ctx, by.Translator, by.Account, box, in.Address)
	return SetAddressResult{Message: message}, err
}
