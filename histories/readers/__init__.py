"""Streaming readers of history files, one module per format.

What is particular to the formats of other tools:

- Porcupine: Where operations are numbers, a longer history shows by its arguments and results which is which;
  otherwise `--rename` names them. `ClientId` may be 0 throughout. An operation without `Return`, or with
  `"Unknown": true`, never returned. `"Found": false` on a get means that there was no value, and
  `"Swapped": false` on a cas that it compared unequal.
- The labs of MIT 6.5840 need nothing more. Puts that name a `Version` are checked as `versioned-kv`, with the
  errors `OK`, `ErrNoKey`, `ErrVersion` and `ErrMaybe`. An append that returns the old string is checked as a
  cas.
- Of a report of etcd's robustness tests, the events in `watch.json` are not checked, and the verdict says so.
- Each line of PolySI's and Plume's text format is a read or a write: key, value, session and transaction. A
  key that no transaction wrote is read as 0, and transaction -1 stands for aborted ones. dbcop's JSON and its
  text format (`[x:=1 y==?]`) are read as well, but not its binary files.
- Elle's examples list only completed transactions, without their invocations, and are read too.
- The files of PolySI, Plume, dbcop and those examples have no clock, so they are checked at
  `strong-session-serializable`, and levels that involve real time are refused. To match PolySI, pass
  `--consistency strong-session-snapshot-isolation`.
- A JSON object may state a number or text as `"initial"` before its list of operations, and a remark says
  that it was used. An end of `Infinity` means that the operation never returned. A `decrement` is an `add` of
  the negative amount.

`tests/histories/recipes.md` has a sample of each. The EDN reader is our own, because no maintained one
streams.
"""
