// Package plugincmd has the command plugin.
package plugincmd
