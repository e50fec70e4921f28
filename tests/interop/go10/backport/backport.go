// Package backport stands in for the parts of Go 1.21's library that RabbitMQ's client uses. See install.sh.
package backport

import (
	"io"
	"log"
	"time"
)

func DeleteFunc[T any](items []T, unwanted func(T) bool) (kept []T) {
	for _, item := range items {
		if !unwanted(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func ContainsFunc[T any](items []T, wanted func(T) bool) bool {
	return len(DeleteFunc(items, wanted)) < len(items)
}

func DeleteFromMap[V any](entries map[any]V, unwanted func(any, V) bool) {
	for key, value := range entries {
		if unwanted(key, value) {
			delete(entries, key)
		}
	}
}

func Copy(to, from map[string]any) {
	for key, value := range from {
		to[key] = value
	}
}

func Join(first, second error) error {
	if first != nil {
		return first
	}
	return second
}

// Of log/slog, only warnings and errors work.
type (
	Level          string
	Handler        any
	HandlerOptions struct{ Level, AddSource any }
	Record         struct {
		Time    time.Time
		Level   Level
		Message string
	}
)

func New(Handler) any                                   { return nil }
func SetDefault(any)                                    {}
func NewJSONHandler(io.Writer, *HandlerOptions) Handler { return nil }
func Debug(string, ...any)                              {}
func Info(string, ...any)                               {}
func Warn(text string, values ...any)                   { log.Println(text, values) }
func Error(text string, values ...any)                  { log.Println(text, values) }
