package buckets

import (
	"context"
	"slices"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/frontend/page"
)

// listStorage returns what each of the user's buckets and services takes of the user's quota. It
// includes deleted ones, which count until they are erased.
func (m *Module) listStorage(ctx context.Context, r *page.Request) (list []filesui.RetainedSpace, isComplete bool) {
	all, err := m.Buckets.All()
	isComplete = err == nil
	for _, b := range slices.DeleteFunc(all, func(b bucket.Bucket) bool { return b.OwnerID != r.UserSession.Account }) {
		stats, err := m.Buckets.Stats(ctx, b)
		isComplete = isComplete && err == nil
		s := filesui.RetainedSpace{Title: r.Translate("storage.bucket", "name", b.Name)}
		add := func(key string, bytes int64, url string) {
			if bytes > 0 {
				s.Rows = append(s.Rows, filesui.RetainedRow{Text: r.Translate(key, "bytes", r.Translator.FormatBytes(bytes)), URL: url})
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
