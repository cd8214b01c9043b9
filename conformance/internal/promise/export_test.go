package promise

var MergedInto = mergedInto
