// Package importapi declares the operations that import photos.
package importapi
