// Package textutil prepares text for messages and terminals.
package textutil
