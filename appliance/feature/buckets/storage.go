package filesui

import (
	"context"
	"slices"

	"redhen/appliance/feature/buckets/bucket"
)

// listOwnBuckets returns what each of the user's buckets and services takes of the user's quota. It
// includes deleted ones, which count until they are erased.
func (r *pageRequest) listOwnBuckets(ctx context.Context) (list []retainedSpace, isComplete bool) {
	if r.cfg.Buckets == nil {
		return nil, true
	}
	all, err := r.cfg.Buckets.All()
	isComplete = err == nil
	for _, b := range slices.DeleteFunc(all, func(b bucket.Bucket) bool { return b.OwnerID != r.UserSession.Account }) {
		stats, err := r.cfg.Buckets.Stats(ctx, b)
		isComplete = isComplete && err == nil
		s := retainedSpace{Title: r.Translate("storage.bucket", "name", b.Name)}
		add := func(key string, bytes int64, url string) {
			if bytes > 0 {
				s.Rows = append(s.Rows, retainedRow{r.Translate(key, "bytes", r.Translator.FormatBytes(bytes)), url})
			}
		}
		if b.DeletedAt.IsZero() {
			add("storage.bucket.objects", stats.TotalBytes, "/buckets/"+b.Name)
			add("storage.bucket.history", stats.RetainedBytes, "/buckets/"+b.Name)
		} else {
			add("storage.bucket.deleted", stats.TotalBytes+stats.RetainedBytes, "")
		}
		if len(s.Rows) > 0 {
			list = append(list, s)
		}
	}
	return list, isComplete
}
