module splitbrain/benchmarks/porcupine

go 1.19

require github.com/anishathalye/porcupine v0.0.0

// README.md in the folder above says how to get the library.
replace github.com/anishathalye/porcupine => ./library
