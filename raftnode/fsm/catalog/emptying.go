package catalog

// Emptying reports whether Contents has some of what has ended, which the next Tidies take away.
// At level 1 none come.
func (v View) Emptying() bool {
	m := v.meta()
	return m.Level >= 2 && m.Doomed > 0
}
