// Package fileapi declares the operations that list, export and rewind files.
package fileapi
