"""Reads logs that have field names and a layout of their own, by guessing what each field means.

A record is one object or row of a log, and a field is a part of it, named by its path: `Input.Key`. A
`Reading` says which role each field has, such as the client, the key or the result. Guessing only fills in
the `Reading`. The translation into a history then follows it, and guesses nothing.

A field gets its meaning from its name, its shape or the user, so that the log of a broken store is read like
that of a healthy one. Whether reads agree with writes never decides between two interpretations, since their
disagreement is the very bug that we look for. It may only order the suggestions, or be a reason to ask.

    records.py         the records of a log, as a table with a column for each field (`../coded.py`)
    filling.py         fills it in batches; opening.py gives nested fields their columns
    reading.py         `Reading`; reading_file.py is its TOML form
    vocabulary.py      what names and words suggest
    guess.py           `Guess`: the state of the guessing, which begins with what the user has stated
    calls.py           the operations during the guessing; outcomes.py combines their outcomes
    guess_frame.py     1. which records are operations; their function, client and times (guess_times.py)
    guess_values.py    2. argument, result and key (guess_arguments.py, guess_results.py, guess_keys.py)
    guess_outcomes.py  3. the fields and words that tell how an operation ended (guess_flags.py)
    leftovers.py       4. the fields and errors that are still unexplained, and withhold the verdict
    rivals.py             and the fields that fit a role as well as the one that got it
    log_levels.py         and the levels, such as ERROR, that may be outcomes
    skipped.py         5. the same for the records that were not taken for operations
    questions.py       the options that are suggested for an unexplained field
    stated.py          what the user has stated, and the log lacks
    unused_options.py  what the user has stated, and can have no effect
    layouts.py         the fields that each function uses
    rows.py            a. the records that are operations, with their values by our names
    other_records.py      the others, which are messages or pieces of operations
    timeline.py        b. their invocations and completions in order; ends.py decides which never ended
    translation.py     c. native entries, as columns
    drafting.py        d. the history's columns; details.py keeps the other fields within reach
    replaced.py        writes that answer with the value that they replaced, or with a total
    log.py             all of these in order: `Log`
    quoting.py         the lines of a witness, as the log has them
    further_fields.py  the few extra fields in the native format that may affect the verdict
    notes.py           the questions about the others, if they would explain a violation away

`analysis/interpretations/fields.py` asks the user the questions that remain.
"""
