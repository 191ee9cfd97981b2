// Package rebuild restores a whole circle from a backup onto a blank box.
package rebuild
