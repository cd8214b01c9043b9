package recordcontract

import (
	"fmt"
	"strings"
)

// describeList formats the first few items of a list, and the length of a long list.
func describeList[T any](items []T, noun string, describe func(T) string) string {
	const maxShown = 6
	if len(items) == 0 {
		return "no " + noun
	}

	var shown []string
	for _, item := range items[:min(len(items), maxShown)] {
		shown = append(shown, describe(item))
	}

	if len(items) > maxShown {
		return fmt.Sprintf("%d %s [%s and more]", len(items), noun, strings.Join(shown, ", "))
	}
	return "[" + strings.Join(shown, ", ") + "]"
}

func describeKeys(keys []string) string { return describeList(keys, "keys", describeKey) }

func describeRecords(records []Record) string {
	return describeList(records, "records", describeRecord)
}

func describeRanges(ranges []Range) string {
	return describeList(ranges, "ranges", func(r Range) string {
		return fmt.Sprintf("{From: %s, To: %s, Limit: %d, Last: %t}", describeKey(r.From), describeKey(r.To), r.Limit, r.Last)
	})
}

func describeKey(key string) string {
	if len(key) > 150 {
		return fmt.Sprintf("a key of %d characters that ends in %q", len(key), key[len(key)-4:])
	}
	return fmt.Sprintf("%q", key)
}

func describeRecord(r Record) string {
	switch {
	case len(r.Data) == 0:
		return describeKey(r.Key) + " with empty Data"
	case len(r.Data) > 100:
		return fmt.Sprintf("%s with %d bytes of Data", describeKey(r.Key), len(r.Data))
	}
	return fmt.Sprintf("%s = %s", describeKey(r.Key), r.Data)
}

func describeRev(rev uint64) string {
	if rev == AnyRev {
		return "AnyRev"
	}
	return fmt.Sprintf("rev %d", rev)
}

func describeError(err error) string {
	if err == nil {
		return "no error"
	}
	return "the error: " + err.Error()
}
