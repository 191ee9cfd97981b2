package bucket

import (
	"context"

	"redhen/provision/ident"
)

// DeleteOrphan deletes a bucket whose owner has left the circle. The bucket first passes to keeper,
// who can then restore it. The caller must have verified that keeper keeps a box.
func (b Buckets) DeleteOrphan(ctx context.Context, keeper ident.AccountID, name string) error {
	if err := b.AssignOrphan(ctx, name, keeper); err != nil {
		return err
	}
	return b.SoftDelete(ctx, keeper, name)
}
