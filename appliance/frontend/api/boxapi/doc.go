// Package boxapi declares the operations that every box has, whichever features it runs.
package boxapi
