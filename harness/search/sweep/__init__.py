"""`explore --sweep`: learns the steps of a system, and tries each fault at each of them.

Random faults seldom fall on the one step at which a bug shows, and when they do, nobody knows which of them
it was. ALICE (Pillai et al., OSDI 2014) tries the steps on a disk instead, and Filibuster (Meiklejohn et al.,
SoCC 2021) the calls between services. This package does both for unmodified programs.

    sweep.py          which experiments share a run, and what its verdict says about each
    grid.py           the experiments and their results, which are kept so that a sweep can resume
    messages.py       the steps of an application: its requests; calls.py finds its operations
      lessons.py        the trials without faults; with declared.py
      scenarios.py      the steps and rivals that those show; with operation_runs.py and novelty.py
      message_faults.py the faults at each step; races.py tells whether their rivals got in
      occasional.py     how to reach a step that comes only on some calls
      books.py          why each other message is no step; with beats.py and background_writes.py
      accounts.py       the books in words; balance.py checks their sums
    crash_points.py   the steps of a store: its calls on the disk
"""
