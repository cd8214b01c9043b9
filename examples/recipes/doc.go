// Package recipes contains short, tested solutions to common scheduling problems, meant to be
// copied. docs/guides/embedding.md explains when to use each one.
package recipes
