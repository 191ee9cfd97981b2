package catalog

// HasPendingPurge reports whether [View.RetainedContents] still includes purged content that
// upcoming Cleanup writes will delete. It is always false at format level 1, which has no Cleanup
// writes.
func (v View) HasPendingPurge() bool {
	m := v.readMeta()
	return m.FormatLevel >= 2 && m.PurgeQueueLen > 0
}
