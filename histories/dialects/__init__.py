"""Reads logs that have names and a layout of their own.

A *record* is one object or row of a log, and a *field* is a part of it, named by its path: `Input.Key`. A
*reading* says what each field means. Guesses fill in a reading and do nothing else, and the translation
follows the reading and guesses nothing.

    records.py         the records of a log, as a table of fields
    reading.py         `Reading`; reading_file.py is its TOML form
    vocabulary.py      what names and words suggest
    guess.py           `Guess`: a reading in the making, begun with what the user has stated
    guess_frame.py     1. which records are operations; their function, client and times (guess_times.py)
    guess_values.py    2. argument, result and key (guess_arguments.py, guess_results.py, guess_keys.py)
    guess_outcomes.py  3. the fields and words that tell how an operation ended (guess_flags.py)
    questions.py       4. outcomes that only the data show; effects.py has their evidence
    leftovers.py       5. the fields and errors that are still unexplained, and withhold the verdict
    stated.py          what the user has stated, and the log lacks
    translation.py     records and a reading -> native entries; ends.py decides which calls never ended
    replaced.py        writes that answer with the value that they replaced, or with a total
    log.py             all of these in order: `Log`
    quoting.py         the lines of a witness, as the log has them
    further_fields.py  whether a file in the native format needs any of this

`analysis/interpretations/fields.py` asks the user these questions.
"""
