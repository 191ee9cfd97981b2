package catalog

// HasPendingPurge reports whether Contents has some of what has ended, which the next Tidies take away.
// At level 1 none come.
func (v View) HasPendingPurge() bool {
	m := v.readMeta()
	return m.Level >= 2 && m.PurgeQueueLen > 0
}
